"""A test that expects no findings must not pass because nothing was examined."""

import pytest

from tests.integration.ports import port_run
from tests.testkit.cli.findings import of_doctor, of_status


def test_an_error_is_not_an_empty_list_of_findings(start_cluster):
    cluster = start_cluster(nodes=1, groups=1)
    with pytest.raises(OSError, match="no result"):
        of_doctor(cluster.cli, "--no-such-flag")
    with pytest.raises(OSError, match="no result"):
        of_status(lambda *words, **options: cluster.cli(*words, "--no-such-flag", **options))
    with pytest.raises(OSError, match="examined no broker group"):
        of_doctor(cluster.cli, "--node", f"127.0.0.1:{port_run(1)}")
