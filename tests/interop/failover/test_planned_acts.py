"""Stock clients through planned acts, by each way in, on the last release and on this build.

RAFTMQ_ACTS and RAFTMQ_ACTS_WAYS list names of acts and ways. RAFTMQ_ACTS_BASELINE and
RAFTMQ_ACTS_CANDIDATE name a release, such as 0.6, or "this".
"""

import os

import pytest

from tests.testkit.clusters.released import COMMITS
from tests.testkit.scenarios.acts_run import ACTS, THIS, WAYS, Build, run
from tests.testkit.scenarios.acts_table import SILENCES, regressions, render

pytestmark = [pytest.mark.long, pytest.mark.exclusive]


def chosen(variable, names):
    words = os.environ.get(variable, "").replace(",", " ").split() or names
    assert set(words) <= set(names), f"{variable} takes {', '.join(names)}"
    return [name for name in names if name in words]


@pytest.mark.parametrize("way", chosen("RAFTMQ_ACTS_WAYS", WAYS))
def test_no_act_is_worse_than_in_the_last_release(way):
    builds = [Build.named(os.environ.get("RAFTMQ_ACTS_BASELINE", f"0.{max(COMMITS)}")),
              Build.named(os.environ.get("RAFTMQ_ACTS_CANDIDATE", THIS))]

    def measure(acts):
        baseline, candidate = run(way, acts, builds)
        print(f"\n{way}: {builds[0]} / {builds[1]}\n\n{render(baseline.table, candidate.table)}\n")
        if baseline.harm:
            print(f"On {builds[0]}: {baseline.harm}")
        assert not candidate.harm
        return baseline.table, candidate.table

    acts = [act for act in chosen("RAFTMQ_ACTS", ACTS) if way == "direct" or act not in SILENCES]
    if not acts:
        pytest.skip("a silent broker group is tried only by the way `direct`")
    found = regressions(measure, acts)
    assert not found, f"worse twice: {'; '.join(map(', '.join, found))}"
