"""The rate of stock transactions through floating addresses, divided by the direct rate. As root:

    python3 -m tests.bench.floating_cost

Three default clusters run in network namespaces throughout, and take turns at being loaded."""

import contextlib
import statistics
import time

from tests.bench import drivers, jars, systems
from tests.bench.stock_turns import RESTING_RATE, interval
from tests.bench.workloads import CONSUMER_GROUP, WORKLOADS
from tests.testkit.hosts.network import Network
from tests.testkit.scenarios.failover_sites import SITES

ROUNDS, TURN_SECONDS, WARM_UP_SECONDS = 12, 2, 45
WORKLOAD = WORKLOADS["stock"]


class Side:
    def __init__(self, stack: contextlib.ExitStack, mode: str) -> None:
        network = stack.enter_context(Network())
        site = SITES[mode](network)
        site.start()
        site.client.cli("topic", "create", WORKLOAD.topic_names[0])
        site.client.cli("group", "create", CONSUMER_GROUP)
        system = systems.System(network.directory, [], [], site.addresses(9876),
                                credentials=f"{network.directory}/user.credentials")
        (command,) = drivers.java_commands(system, WORKLOAD, 1)
        driver = stack.enter_context(drivers.running(system, [*site.client.prefix, *command]))
        self.driving = drivers.Driving(1, [driver])
        self.turn(WARM_UP_SECONDS)

    def turn(self, seconds: int) -> float:
        """Transactions a second."""
        self.driving.set_rate(0)
        whole = time.monotonic() + 1  # Skips the windows of the rest, and the senders' start.
        while time.monotonic() < whole:
            self.driving.next_load()
        rate = statistics.mean(self.driving.next_load().rate for _ in range(seconds))
        self.driving.set_rate(RESTING_RATE)
        return rate


def main() -> None:
    jars.install(jars.CLIENT)
    with contextlib.ExitStack() as stack:
        # The addresses of the first reach their leaders while the others warm up.
        sides = [(mode, Side(stack, mode)) for mode in ("floating-each", "floating", "direct")]
        rounds = [{mode: side.turn(TURN_SECONDS) for mode, side in sides[::(-1) ** number]}
                  for number in range(ROUNDS)]
    for mode, _ in sides:
        ratios = [rates[mode] / rates["direct"] for rates in rounds]
        low, high = interval(ratios)
        print(f"{mode}: {statistics.median(rates[mode] for rates in rounds):.0f} a second, "
              f"{statistics.median(ratios):.2f} of direct ({low:.2f} to {high:.2f})")


if __name__ == "__main__":
    main()
