"""With RAFTMQ_OUTPUT_VERSION, a script that counts columns reads the values that it read before.
test_surface compares the shapes and exit statuses with those of the releases."""

import pytest

from tests.testkit.clients.operations import heartbeat
from tests.testkit.cluster import Cluster
from tests.testkit.clusters.web import commit_offset, send

pytestmark = pytest.mark.quick
USAGE = 2


@pytest.fixture(scope="module")
def lagging():
    """The consumer group `billing` is 22 messages behind, and `audit` has never read."""
    with Cluster(nodes=1, groups=2) as cluster:
        cluster.wait_ready()
        cluster.create_topic("orders", 1)
        for group in "audit", "billing":
            cluster.cli("group", "create", group)
        with cluster.connect("broker-a") as broker:
            for _ in range(25):
                send(broker, "orders")
            commit_offset(broker, "billing", "orders", 3)
        yield cluster


@pytest.fixture
def rows(lagging, monkeypatch):
    def run(version, line, **options):
        monkeypatch.setenv("RAFTMQ_OUTPUT_VERSION", version)
        return [row.split() for row in lagging.cli(*line.split(), **options).splitlines()]

    return run


@pytest.mark.parametrize("version", ["0.3", "0.4", "0.5"])
def test_the_fourth_column_of_the_group_list_is_the_lag(rows, version):
    _, audit, billing = rows(version, "group list")
    assert (audit[0], billing[:2], billing[3:7]) == ("audit", ["billing", "2"],
                                                     ["22", "yes", "16", "no"])


@pytest.mark.parametrize("version", ["", "0.6", "0.7", "0.8", "0.9"])
def test_from_release_0_6_on_it_is_the_fifth(rows, version):
    assert rows(version, "group list")[1][:5:4] == ["billing", "22"]


def test_a_description_has_its_former_lines_and_columns(lagging, rows):
    with lagging.connect("broker-a") as consumer:
        heartbeat(consumer, "billing", "orders", "paid")
        described = rows("0.5", "group describe billing")
    assert (described[0][:2], described[1], described[2][0]) == (["billing:", "22"], [], "TOPIC")
    assert described[-1][4:] == ["orders:", "paid"]


def test_the_first_lists_have_a_row_per_broker_group(lagging, rows):
    assert [row for row in rows("0.2", "topic list") if row[0] == "orders"] == [
        ["orders", group, "1", "1", "6", "no"] for group in lagging.group_names]
    assert rows("0.2", "group list")[-2:] == [
        ["billing", group, "yes", "16", "no"] for group in lagging.group_names]


@pytest.mark.parametrize(("version", "column"), [("0.1", 7), ("0.3", 8), ("0.4", 9)])
def test_the_health_stays_in_its_column(rows, version, column):
    assert rows(version, "cluster status", expect=None)[1][column:] == ["ok"]


@pytest.mark.parametrize("version", ["5", "0.0", "0.05", "0.5.0", "0.99", "latest"])
def test_an_unknown_value_is_rejected_before_the_command_acts(rows, version):
    said = " ".join(rows(version, "group delete audit", expect=USAGE)[0])
    assert "RAFTMQ_OUTPUT_VERSION: expected a release from 0.1 to" in said
    assert f'not "{version}"' in said
    assert "audit" in [row[0] for row in rows("", "group list")]
