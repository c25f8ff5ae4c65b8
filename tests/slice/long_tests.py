"""Picks the long tests that `tests/run slice` runs on this tree."""

from tests.slice.tree_hash import pick

PER_FOLDER = 1
# Modules that only --long runs, because a slice cannot afford them.
COSTLY = {
    "integration/packaging/": "builds and installs packages",
    "integration/upgrade/test_upgrade.": "fills a whole schedule of delays",
    "interop/kubernetes/": "installs Helm and a Kubernetes control plane",
    "interop/failover/test_client_failover.": "takes minutes",
    "interop/findings/test_fate_table.": "takes minutes",
    "interop/network/test_deployments.": "needs the deployment tools",
    "interop/packaging/": "builds the image",
    "interop/migration/": "starts clusters of Apache brokers",
    "interop/membership/test_scaling_load.": "takes minutes",
    "interop/tooling/test_soak.": "takes minutes",
    "interop/transactions/test_week.": "takes minutes",
    "interop/test_mqadmin.": "runs every subcommand",
}


def picked(cases):
    """`cases` are all of integration and interop."""
    long = {case.name: case for case in cases if "long" in case.markers}
    for prefix in COSTLY:
        assert any(name.startswith(prefix) for name in long), f"{prefix} has no long test"
    cheap = [name for name in sorted(long) if not name.startswith(tuple(COSTLY))]
    return [long[name] for folder in ("integration/", "interop/")
            for name in pick([name for name in cheap if name.startswith(folder)], PER_FOLDER)]
