"""The check of the public surface notices breaks, and its records are complete."""

import re

import pytest

from tests.surface import records, shapes
from tests.surface.check import Check
from tests.surface.promise import Promise, Waiver
from tests.surface.scenes import NOT_RUN, SCENES
from tests.surface.scenes.declared import declarations, flags, settings
from tests.surface.tour import HOST_AT_FAULT
from tests.testkit.cluster import FEATURE_LEVEL
from tests.testkit.clusters import released
from tests.testkit.paths import ROOT

pytestmark = pytest.mark.quick
OLD, NEW = {"bound: doctor | exit 0"}, {"bound: doctor | exit 5"}


def breaks(release, build, *waivers, versioned=None):
    """Checks a build that shows these lines, and `versioned` ones with RAFTMQ_OUTPUT_VERSION."""
    promise = Promise({"0.5": release}, list(waivers))
    shown = {"": records.by_probe(build), "0.5": records.by_probe(versioned or build)}
    checks = {scene: Check(scene, promise, ROOT, seconds=0) for scene in SCENES}
    for probe in shown[""]:
        state, what = probe.split(": ", 1)
        check = checks[state.split("/")[0]]
        check.state = state
        check.watch(what, lambda version, probe=probe: shown[version][probe])
    return {line for check in checks.values() for line in check.breaks()}


def test_it_would_have_caught_the_breaks_of_release_0_6():
    assert not breaks(records.read(5), records.read(5))
    assert breaks(records.read(5), records.read(6)) >= {
        "gone: everyday/healthy: group list | table 1 column 04 LAG",
        "gone: everyday/healthy: group describe billing | table 2 column 05 SUBSCRIPTIONS",
        "gone: applications/mistaken: doctor -o json | "
        "$[code=producer-group-shared].evidence.samples integer",
        "gone: bound/reached: cluster status | exit 0",
        "gone: bound/reached: doctor | exit 0",
        'gone: unreachable/broker: cluster status -o json | $[].health = "no leader"'}


@pytest.mark.parametrize(("shape", "before", "grown", "broken"), [
    (shapes.of_text, "ID  LAG", "ID  LAG  OLDEST UNREAD", "ID  RATE  LAG"),
    (shapes.of_text, "ID  LAG", "ID  LAG\n\nA  B", "A note.\nID  LAG"),
    (shapes.of_text, "offset id  7", "offset id  8\ntag  x", "id  7"),
    (shapes.of_json, '[{"lag": 1}]', '[{"rate": 0.1, "lag": 2}]', '[{"lag": "1"}]'),
    (shapes.of_json, '{"health": "ok"}', '{"health": "ok", "a": 1}', '{"health": "well"}'),
    (shapes.of_json, "[]", "[1]", "[]\nA note."),
    (shapes.of_metrics, 'm{a="1"} 1', 'm{b="1",a="2"} 3', 'm{b="1"} 1'),
    (flags, "  -a, --all  x", "  -a, --all  y\n      --new  z", "  -a, --all WHAT  x"),
    (settings, "  a=1", "  b=2\n  a=1", "  a=2"),
    (declarations, "struct s { int a; };", "struct s { int a; int b; };",
     "struct s { int b; int a; };"),
    (declarations, "enum e { A, B };", "enum e { A, B, C };", "enum e { A, C, B };"),
    (declarations, "RAFTMQ_API int f(int a);", "RAFTMQ_API int f(int b);",
     "RAFTMQ_API int f(long a);")])
def test_only_an_addition_keeps_all_facts(shape, before, grown, broken):
    assert set(shape(before)) <= set(shape(grown))
    assert set(shape(before)) - set(shape(broken))


def test_a_probe_that_is_left_out_is_a_break():
    assert breaks(OLD, set()) == {"gone: bound: doctor | exit 0"}


def test_an_exception_must_be_needed():
    waiver = Waiver("It was wrong.", ["bound: ... | exit 0"])
    assert not breaks(OLD, NEW, waiver)
    assert breaks(OLD, OLD, waiver) == {"stale exception: bound: doctor | exit 0"}
    with pytest.raises(ValueError, match="stale exception"):
        breaks(NEW, NEW, waiver)


def test_a_versioned_fact_is_still_owed():
    waiver = Waiver("Two releases disagree.", list(OLD), versioned=True)
    assert not breaks(OLD, NEW, waiver, versioned=OLD)
    assert breaks(OLD, NEW, waiver) == {
        "gone with RAFTMQ_OUTPUT_VERSION=0.5: bound: doctor | exit 0"}


def test_a_slow_disk_explains_only_the_exit_status():
    assert breaks(OLD | {"bound: doctor | $ array"}, NEW | {f"bound: doctor | {HOST_AT_FAULT}"}
                  ) == {"gone: bound: doctor | $ array"}


def test_every_release_is_recorded_and_every_scene_is_checked():
    assert max(released.COMMITS) >= FEATURE_LEVEL - 1
    scenes = [{re.split("[/:]", line)[0] for line in records.read(level)}
              for level in released.COMMITS]
    assert all(each and each <= set(SCENES) for each in scenes)
    assert scenes[-1] == set(SCENES)


def test_every_released_command_is_run_or_has_a_reason():
    probes = "\n".join(records.by_probe(records.read(max(released.COMMITS))))
    commands = re.findall(r"^declared: raftmq ([a-z].*)", probes, re.MULTILINE)
    assert {command for command in commands if f": {command}" not in probes} == set(NOT_RUN)
