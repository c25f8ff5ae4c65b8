"""Checks what `raftmq doctor` and `raftmq cluster status` find."""

import json

from tests.testkit.cluster import wait_for


def document(output):
    """The JSON in a command's output, which may also have lines for standard error. Without any
    rows it raises OSError, on which wait_for() tries again."""
    start = output.find("[\n")
    if start < 0:
        raise OSError(f"the command printed no result: {output}")
    return json.JSONDecoder().raw_decode(output[start:])[0]


def of_doctor(cli, *options):
    output = cli("doctor", "-ojson", *options, expect=None)
    rows = document(output)
    if not any(row["check"] == "health" or row.get("severity") in ("critical", "problem")
               for row in rows):
        raise OSError(f"doctor examined no broker group, and no finding says why: {output}")
    return [row for row in rows if "code" in row]


def of_status(cli):
    groups = document(cli("cluster", "status", "-ojson", expect=None))
    return list({(row["code"], row["subject"]): row
                 for group in groups for row in group["findings"]}.values())


def is_about_this_machine(row):
    """Whatever a test stages, its machine may be short of disk space, speed or descriptors.
    The findings of test_findings_trends come from how tests start and stop their servers."""
    return (row["code"] in ("disk-filling", "descriptors-scarce")
            or row["check"] in ("restarts", "growth", "upgrade")
            or row["code"] == "disk-slow" and "declines" not in row["evidence"])


def wait_findings(find, *codes, says="", seconds=60):
    """Until find() gives exactly these codes, each once. Returns the first one's finding."""
    def found():
        rows = [row for row in find() if row["code"] in codes or not is_about_this_machine(row)]
        texts = [f"{row['code']}: {row['detail']}. {row['remedy']}" for row in rows]
        if sorted(row["code"] for row in rows) != sorted(codes) or says not in "\n".join(texts):
            raise OSError("\n" + "\n".join(texts))
        return [next((row for row in rows if row["code"] in codes[:1]), None)]

    return wait_for(f"the findings {codes} saying {says!r}", found, seconds)[0]


def expect_finding(cluster, *codes, says=""):
    """Both commands show exactly these. Returns the first one's finding."""
    wait_findings(lambda: of_doctor(cluster.cli), *codes, says=says)
    return wait_findings(lambda: of_status(cluster.cli), *codes, says=says)
