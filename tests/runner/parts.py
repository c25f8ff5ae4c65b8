"""Turns the name of a part or a test into jobs, after building what they need."""

import dataclasses
import re
import shutil
import sys

from tests.runner import python_tests, tiers
from tests.runner.jobs import Job
from tests.runner.names import PARTS, modules, modules_named, unit_source, unknown
from tests.runner.tiers import ALL_SEEDS, Tier
from tests.slice import long_tests, tree_hash
from tests.testkit.paths import BUILD, ROOT, TESTS

RECORD = BUILD / "long"
NOTED = BUILD / "interop" / "noted"  # What the interop tests have shown, for compatibility.md.
CHECKED_SEEDS = "sim/cluster_checked"
SLICE_MUTANTS = (sys.executable, "-B", "-m", "tests.slice.mutants")
EVERY_LINE = "."
HANG_SECONDS = 1800  # Only a test that hangs takes so long, outside the long tier.


class Parts:
    """Each part is a method that returns its jobs and its Python cases. With `whole`, a part that
    is asked for by name gives all its tests, and not only the tier's share."""

    def __init__(self, workshop, tier, whole, resume):
        self.workshop = workshop
        self.tier = tier
        self.whole = whole or tier == Tier.LONG
        self.resume = resume
        self.preset = tiers.PRESET[tier]
        # What a test has shown is kept beside its record, for a resumed run that skips the test.
        self.noted = RECORD if tier == Tier.LONG else BUILD / "logs"

    def cases(self, names, marker=None):
        """The Python tests of these modules; of the tier's share, only those with `marker`."""
        self.workshop.install("build", "test")
        return [case for case in python_tests.collect(names)
                if self.whole or marker is None or marker in case.markers]

    def is_plain(self, case):
        """Whether the case runs without sanitizers, although its tier has them."""
        return self.tier == Tier.CI and not self.whole and tiers.is_plain_in_ci(case)

    def prepared(self, cases):
        """Returns the cases, after building their programs and installing their clients."""
        interop = [case for case in cases if case.name.startswith("interop/")]
        options = ["--ci"] if all("ci" in case.markers for case in interop) else []
        if interop:
            self.workshop.begin_fetch(*options)
        if interop or any(case.name.startswith("integration/") for case in cases):
            if self.tier == Tier.LONG:
                self.workshop.install("deploy")
            self.workshop.build(self.preset, "test_programs")
        if any(map(self.is_plain, cases)):
            self.workshop.build("quick", "test_programs")
        if interop:
            self.workshop.fetch(*options)
        return cases

    def pytest_job(self, name, cases, workers, **environment):
        timeout = 0 if self.tier == Tier.LONG else HANG_SECONDS
        preset = "quick" if all(map(self.is_plain, cases)) else self.preset
        return python_tests.job(
            name, cases, workers, f"--timeout={timeout}", f"--noted={self.noted}",
            RAFTMQ_BIN=str(BUILD / preset / "bin"), **environment)

    def lint(self):
        self.workshop.install("build", "lint")
        self.workshop.build(self.preset, "programs")  # clang-tidy needs the generated headers.
        return [Job("lint", [TESTS / "tidy/lint.py"], echo=": (error|warning)"),
                Job("lint/format", [sys.executable, TESTS / "tidy/check.py"]),
                *self.cases(["tidy/test_checks"])]

    def unit(self):
        """Tests labelled "source" read only the source tree, so a second build adds nothing."""
        self.workshop.build(self.preset)
        again = self.tier == Tier.CI and not self.whole
        jobs = self.workshop.ctest_jobs(self.preset, *(["-LE", "source"] if again else []))
        if again:
            jobs = [job for job in jobs if job.name not in tiers.SANITIZED_ONLY_IN_LONG]
        else:
            jobs += self.cases(
                [name for name in modules("runner", "tidy") if name != "tidy/test_checks"])
        return sorted(jobs, key=lambda job: job.name.startswith(("unit/", "fuzz/")))

    def seeds(self, name):
        # Thousands of seeds repay the minutes that link-time optimization takes.
        build = self.workshop.build("release" if self.tier == Tier.LONG else "quick", "sim_cluster")
        program = build / "tests/sim_cluster"
        if name == CHECKED_SEEDS:
            checked = self.workshop.build("dev", "sim_cluster_checked")
            words = ["repeat", checked / "tests/sim_cluster_checked",
                     "--count", "4", "--like", program]
        else:
            mode, *options = ALL_SEEDS[name].split()
            words = [mode, program, *options]
        return Job(name, [TESTS / "sim/seeds.py", *words], echo="^(violation|idle)")

    def simulator(self):
        if self.tier != Tier.LONG:
            share = [Tier.QUICK, Tier.CI] if self.whole else [self.tier]
            return [self.seeds(name) for tier in share for name in tiers.SEEDS[tier]]
        chunks = RECORD / "sim/chunks"
        if not self.resume:
            shutil.rmtree(chunks, ignore_errors=True)
        chunks.mkdir(parents=True, exist_ok=True)
        # The hash decides the seeds, so a resumed run keeps the one that it began with.
        if not (chunks / "hash").exists():
            (chunks / "hash").write_text(tree_hash.tree_hash())
        environment = {"RAFTMQ_SIM_RECORD": str(chunks),
                       "RAFTMQ_TREE_HASH": (chunks / "hash").read_text().strip()}
        return [dataclasses.replace(self.seeds(name), environment=environment)
                for name in [*ALL_SEEDS, CHECKED_SEEDS]]

    def fuzz(self):
        self.workshop.install("build", "fuzz")
        seconds = "20" if self.tier == Tier.LONG else "1"
        return [Job("fuzz", [TESTS / "fuzz/run", "-t", seconds], echo="^(ok|FAIL) ")]

    def integration(self):
        if self.whole or self.tier != Tier.QUICK:
            self.workshop.install("build", "ci")
        marker = "quick" if self.tier == Tier.QUICK else None
        return self.prepared(self.cases(modules("integration"), marker))

    def faults(self):
        """The library that injects them cannot be preloaded beside AddressSanitizer."""
        long = self.tier == Tier.LONG
        build = self.workshop.build("release" if long else "quick", "programs", "raftmq_fault")
        runs = ({"faults/self-test": ["--self-test"], "faults": []} if long else
                {"faults": ["--quick", "--seed", str(tiers.FAULT_SEED)]})
        return [Job(name, [TESTS / "faults/run", *options], has_servers=True,
                    timeout=None if long else HANG_SECONDS,
                    environment={"RAFTMQ_RELEASE": str(build)},
                    echo=EVERY_LINE if long else "^VIOLATION")
                for name, options in runs.items()]

    def interop(self):
        return self.prepared(self.cases(modules("interop"), "ci"))

    def compatibility(self, cases):
        """Compares docs/reference/compatibility.md with what these cases have shown."""
        NOTED.write_text("".join((self.noted / f"{case.name}.noted").read_text() for case in cases))
        return Job("interop", [python_tests.python(), "-m", "tests.interop.compatibility", NOTED,
                               "--check", ROOT / "docs/reference/compatibility.md"],
                   is_recorded=False)

    def races(self):
        return self.cases(modules("races"))

    def platforms(self):
        self.workshop.install("build")
        return [Job("platforms", [TESTS / "platforms/debian13.py"])]

    def slice_cases(self):
        return long_tests.picked(self.cases(modules("integration", "interop")))

    def slice(self):
        cases = self.prepared(self.slice_cases())
        build = self.workshop.build(self.preset)
        return [self.pytest_job("slice/pytest", cases, len(cases), RAFTMQ_LONG="1"),
                Job("slice", [*SLICE_MUTANTS, "--build", build], echo=EVERY_LINE)]

    def tsan(self):
        self.workshop.build("tsan")
        options = {"TSAN_OPTIONS": f"suppressions='{TESTS}/support/tsan.supp'"}
        return [dataclasses.replace(job, name=f"tsan/{job.name}", environment=options)
                for job in self.workshop.ctest_jobs("tsan", "-LE", "source")]

    def mutants(self):
        self.workshop.install("build", "test")
        return [Job("mutants", [TESTS / "mutants/run", *(["--resume"] if self.resume else [])],
                    echo=EVERY_LINE)]

    def python_test(self, name):
        cases = self.cases(modules_named(name))
        # A test may be named without its class, and without its parameters.
        wanted = re.escape(name.partition(".")[2])
        chosen = [case for case in cases
                  if not wanted or re.search(rf"\.{wanted}($|[.\[])", case.name)]
        if not chosen:
            raise unknown(name, [case.name for case in cases])
        return self.prepared(chosen)

    def ctest_test(self, name):
        """A unit test's program is built alone; a folder, such as unit/base, needs them all."""
        if name.startswith("unit/") and unit_source(name).exists():
            self.workshop.build(self.preset, "test_" + name.removeprefix("unit/").replace("/", "_"))
        else:
            self.workshop.build(self.preset)
        return self.workshop.ctest_jobs(self.preset, "-R", f"^{name}(/|$)")

    def jobs(self, name):
        if name in PARTS:
            return getattr(self, name)()
        if modules_named(name):
            return self.python_test(name)
        if name in ALL_SEEDS or name == CHECKED_SEEDS:
            return [self.seeds(name)]
        program, _, case = name.partition(".")
        if case and unit_source(program).exists():
            return [dataclasses.replace(job, name=name, case=case,
                                        environment={"RAFTMQ_CASE": case})
                    for job in self.jobs(program) if job.name == program]
        folder = name.split("/")[0]
        if folder in ("faults", "lint", "tsan"):
            found = [job for job in self.jobs(folder) if job.name == name]
        elif folder in ("unit", "fuzz", "sim", "tidy", "model", "mutants", "client"):
            found = self.ctest_test(name) if may_be_ctest(name) else []
        else:
            found = []
        if not found:
            raise unknown(name)
        return found


def may_be_ctest(name):
    """Spares a mistyped name the build."""
    return bool(re.fullmatch(r"[\w/-]+", name)) and (
        not name.startswith("unit/") or unit_source(name).exists() or (TESTS / name).is_dir())
