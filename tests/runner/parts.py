"""Turns the name of a part or a test into jobs, after building what they need."""

import dataclasses
import difflib
import re
import shutil
import subprocess
import sys

import tiers
from jobs import ROOT, Job, python_job
from tiers import Tier
from workshop import BUILD, CannotRun

TESTS = ROOT / "tests"
RECORD = BUILD / "long"
NOTED = BUILD / "interop" / "noted"  # What the interop tests have shown, for compatibility.md.
PYTHON_TEST = re.compile(r"(integration|interop|races|tidy)/(test_\w+)(\.\w+)*")
ALL_SEEDS = {name: words for table in tiers.SEEDS.values() for name, words in table.items()}
CHECKED_SEEDS = "sim/cluster_checked"
NAMES = ("lint", "unit", "simulator", "fuzz", "integration", "faults", "interop", "races",
         "platforms", "slice", "tsan", "mutants")
EVERY_LINE = "."
MODULE_SECONDS = 1800  # Only a module that hangs takes so long, outside the long tier.


def output(*command):
    return subprocess.check_output([sys.executable, "-B", *command], text=True).strip()


def modules(folder):
    """The largest first, as a guess at the slowest, so that the lanes end together."""
    paths = sorted((TESTS / folder).glob("test_*.py"), key=lambda path: -path.stat().st_size)
    return [f"{folder}/{path.stem}" for path in paths]


class Parts:
    """Each part is a method that returns its jobs. With `whole`, a part that is asked for by name
    gives all its tests, and not only the tier's share."""

    def __init__(self, workshop, tier, whole, resume):
        self.workshop = workshop
        self.tier = tier
        self.whole = whole or tier == Tier.LONG
        self.resume = resume
        self.preset = tiers.PRESET[tier]

    def with_programs(self, names, **environment):
        """Jobs of Python tests that start real processes."""
        build = self.workshop.build(self.preset, "test_programs")
        environment["RAFTMQ_BIN"] = str(build / "bin")
        timeout = None if self.tier == Tier.LONG else MODULE_SECONDS
        return [python_job(name, has_servers=True, timeout=timeout, environment=dict(environment))
                for name in names]

    def lint(self):
        self.workshop.install("build", "lint")
        self.workshop.build(self.preset, "programs")  # clang-tidy needs the generated headers.
        return [Job("lint", [TESTS / "tidy/lint.py"], echo=": (error|warning)"),
                Job("lint/format", [sys.executable, TESTS / "tidy/check.py"]),
                python_job("tidy/test_checks")]

    def unit(self):
        """Tests labelled "source" read only the source tree, so a second build adds nothing."""
        self.workshop.build(self.preset)
        again = self.tier == Tier.CI and not self.whole
        jobs = self.workshop.ctest_jobs(self.preset, *(["-LE", "source"] if again else []))
        jobs += [] if again else [python_job("tidy/test_summary")]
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
            (chunks / "hash").write_text(output(TESTS / "slice/tree_hash.py"))
        environment = {"RAFTMQ_SIM_RECORD": str(chunks),
                       "RAFTMQ_TREE_HASH": (chunks / "hash").read_text().strip()}
        return [dataclasses.replace(self.seeds(name), environment=environment)
                for name in [*ALL_SEEDS, CHECKED_SEEDS]]

    def fuzz(self):
        self.workshop.install("build", "fuzz")
        seconds = "20" if self.tier == Tier.LONG else "1"
        return [Job("fuzz", [TESTS / "fuzz/run", "-t", seconds], echo="^(ok|FAIL) ")]

    def integration(self):
        if self.tier == Tier.QUICK and not self.whole:
            return self.with_programs(f"integration/{name}" for name in tiers.QUICK_INTEGRATION)
        self.workshop.install("build", "ci")
        return self.with_programs(modules("integration"))

    def faults(self):
        """The library that injects them cannot be preloaded beside AddressSanitizer."""
        long = self.tier == Tier.LONG
        build = self.workshop.build("release" if long else "quick", "programs", "raftmq_fault")
        runs = ({"faults/self-test": ["--self-test"], "faults": []} if long else
                {"faults": ["--quick", "--seed", str(tiers.FAULT_SEED)]})
        return [Job(name, [TESTS / "faults/run", *options], has_servers=True,
                    timeout=None if long else MODULE_SECONDS,
                    environment={"RAFTMQ_RELEASE": str(build)},
                    echo=EVERY_LINE if long else "^VIOLATION")
                for name, options in runs.items()]

    def with_clients(self, names):
        in_ci = all(name.removeprefix("interop/").startswith(tiers.CI_INTEROP) for name in names)
        options = ["--ci"] if in_ci else []
        self.workshop.begin_fetch(*options)
        jobs = self.with_programs(names)
        self.workshop.fetch(*options)
        # What a module shows is kept beside its record, for a resumed run that skips the module.
        folder = RECORD if self.tier == Tier.LONG else BUILD / "logs"
        (folder / "interop").mkdir(parents=True, exist_ok=True)
        for job in jobs:
            noted = folder / f"{job.name}.noted"
            if not (self.resume and (RECORD / f"{job.name}.json").exists()):
                noted.write_text("")
                (folder / f"{job.name}.json").unlink(missing_ok=True)
            job.environment["COMPATIBILITY"] = str(noted)
        return jobs

    def interop(self):
        if not self.whole:
            return self.with_clients([f"interop/{name}" for name in tiers.CI_INTEROP])
        return self.with_clients(modules("interop"))

    @staticmethod
    def compatibility(interop_jobs):
        """Compares docs/reference/compatibility.md with what these jobs have just shown."""
        with NOTED.open("w") as all_noted:
            for job in interop_jobs:
                with open(job.environment["COMPATIBILITY"]) as noted:
                    shutil.copyfileobj(noted, all_noted)
        return Job("interop", [TESTS / "interop/compatibility.py", NOTED, "--check",
                               ROOT / "docs/reference/compatibility.md"], is_recorded=False)

    def races(self):
        self.workshop.install("build", "test")
        return [python_job(name, has_servers=True) for name in modules("races")]

    def platforms(self):
        self.workshop.install("build")
        return [Job("platforms", [TESTS / "platforms/debian13.py"])]

    def slice(self):
        self.workshop.begin_fetch()
        picked = [output(TESTS / "slice/long_tests.py", folder)
                  for folder in ("integration", "interop")]
        build = self.workshop.build(self.preset)
        jobs = self.with_programs(picked, RAFTMQ_LONG="1")
        self.workshop.fetch()
        mutants = Job("slice", [TESTS / "slice/mutants.py", "--build", build], echo=EVERY_LINE)
        return [*jobs, mutants]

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
        folder, module, _ = PYTHON_TEST.fullmatch(name).groups()
        if not (TESTS / folder / f"{module}.py").exists():
            raise unknown(name)
        if folder == "interop":
            return self.with_clients([name])
        if folder == "integration":
            return self.with_programs([name])
        return [python_job(name, has_servers=folder == "races")]

    def ctest_test(self, name):
        """A unit test's program is built alone; a folder, such as unit/base, needs them all."""
        if name.startswith("unit/") and unit_source(name).exists():
            self.workshop.build(self.preset, "test_" + name.removeprefix("unit/").replace("/", "_"))
        else:
            self.workshop.build(self.preset)
        return self.workshop.ctest_jobs(self.preset, "-R", f"^{name}(/|$)")

    def jobs(self, name):
        if name in NAMES:
            return getattr(self, name)()
        if PYTHON_TEST.fullmatch(name):
            return self.python_test(name)
        if name in ALL_SEEDS or name == CHECKED_SEEDS:
            return [self.seeds(name)]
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


def unit_source(name):
    folder, _, module = name.rpartition("/")
    return TESTS / folder / f"test_{module}.c"


def may_be_ctest(name):
    """Spares a mistyped name the build."""
    return bool(re.fullmatch(r"[\w/-]+", name)) and (
        not name.startswith("unit/") or unit_source(name).exists() or (TESTS / name).is_dir())


def canonical(name):
    """The name of a test, also if it is given as its file, or as a module without its folder."""
    name = name.removeprefix("./").removeprefix("tests/").rstrip("/").removesuffix(".py")
    name = re.sub(r"^(unit/.*/)test_(\w+)\.c$", r"\1\2", name)
    folders = [folder for folder in ("integration", "interop", "tidy")
               if (TESTS / folder / f"{name.split('.')[0]}.py").exists()]
    return f"{folders[0]}/{name}" if folders and name.startswith("test_") else name


def unknown(name):
    known = [*NAMES, *ALL_SEEDS, *modules("integration"), *modules("interop"),
             *(canonical(str(path.relative_to(TESTS))) for path in TESTS.glob("unit/**/test_*.c"))]
    similar = difflib.get_close_matches(name, known, 1)
    return CannotRun(f"there is no part or test named {name}" +
                     (f"; did you mean {similar[0]}?" if similar else "; see tests/run --help"))
