"""A planned change of leader is no fault, whenever `cluster status` happens to look."""

from concurrent.futures import ThreadPoolExecutor


def test_the_status_stays_healthy(start_cluster):
    cluster = start_cluster(groups=1)

    def transfer():
        for turn in range(15):
            cluster.cli_when_well("leader", "transfer", "broker-a", "-m", str(1 + (turn + 1) % 3))

    def look():
        while not transfers.done():
            cluster.cli("cluster", "status")

    cluster.wait_current()
    with ThreadPoolExecutor() as pool:
        transfers = pool.submit(transfer)
        for each in [transfers, pool.submit(look), pool.submit(look)]:
            each.result()
