"""The names that tests/run takes, and the search for the tests of a feature."""

import ast
import difflib
import re

from tests.runner import tiers
from tests.runner.workshop import CannotRun
from tests.testkit.paths import TESTS
from tests.testkit.results import name_of

PARTS = ("lint", "unit", "simulator", "fuzz", "integration", "faults", "interop", "races",
         "platforms", "slice", "tsan", "mutants")
PYTHON_FOLDERS = ("integration", "interop", "races", "runner", "tidy")
C_CASE = re.compile(r"^static void (\w+)\(void \*\*", re.MULTILINE)
PYTHON_CASE = re.compile(r"^ *def (test_\w+)", re.MULTILINE)


def modules(*folders):
    """The largest first, as a guess at the slowest, so that the workers end together."""
    paths = [path for folder in folders or PYTHON_FOLDERS
             for path in (TESTS / folder).rglob("test_*.py")]
    return [str(path.relative_to(TESTS).with_suffix(""))
            for path in sorted(paths, key=lambda path: (-path.stat().st_size, path))]


def modules_named(name):
    """Those of a subject (backup, integration/backup), or the one that has the named test."""
    place = name.partition(".")[0]
    return [module for module in modules() if place in (module, *subjects_of(module))]


def subjects_of(module):
    words = module.split("/")
    return ("/".join(words[:2]), words[1]) if len(words) == 3 else ()


def unit_source(name):
    folder, _, module = name.rpartition("/")
    return TESTS / folder / f"test_{module}.c"


def unit_programs():
    return sorted(f"{path.parent.relative_to(TESTS)}/{path.stem.removeprefix('test_')}"
                  for path in TESTS.glob("unit/**/test_*.c"))


def canonical(name):
    """A test's name, also if it is given as its file, in pytest's way, or without its folders."""
    name = name.removeprefix("./").removeprefix("tests/").rstrip("/").removesuffix(".py")
    name = re.sub(r"^(unit/.*/)test_(\w+)\.c\b", r"\1\2", name_of(name))
    place, dot, test = name.partition(".")
    *folders, stem = place.split("/")
    found = [module for module in modules()
             if module.endswith(f"/{stem}") and set(folders) <= set(module.split("/"))]
    return f"{found[0]}{dot}{test}" if len(found) == 1 else name


def unknown(name, known=()):
    known = known or [*PARTS, *tiers.ALL_SEEDS, *modules(), *unit_programs(),
                      *(subject for module in modules() for subject in subjects_of(module))]
    similar = difflib.get_close_matches(name, known, 1)
    return CannotRun(f"there is no part or test named {name}; " +
                     (f"did you mean {similar[0]}?" if similar else "try tests/run --find WORD"))


def described():
    """Yields each program and module: its name, its file, what it is about, and its cases."""
    for name in unit_programs():
        text = unit_source(name).read_text()
        comment = re.match(r"/\*(.*?)\*/", text, re.DOTALL)
        about = re.sub(r"\n *\*", "\n", comment[1]) if comment else ""
        yield name, unit_source(name), about, C_CASE.findall(text)
    for name in sorted(modules()):
        path = TESTS / f"{name}.py"
        text = path.read_text()
        yield name, path, ast.get_docstring(ast.parse(text)) or "", PYTHON_CASE.findall(text)


def find(phrase):
    """Lines for a reader: first the files that are about a feature, then single cases elsewhere."""
    # Without their endings, so that "quotas" finds "quota", and "recalling" finds "recall".
    stems = [re.sub(r"(?<=...)(ies|(?<=ss)es|s|ing|ed)$", "", word)
             for word in re.split(r"[\W_]+", phrase.lower()) if word not in ("a", "an", "the")]

    def matches(text):
        return all(re.search(rf"(?<![a-z]){stem}", text.lower()) for stem in stems)

    files, elsewhere = [], []
    for name, path, about, cases in described():
        about = " ".join(about.partition("\n\n")[0].split())
        shown = str(path.relative_to(TESTS.parent))
        if matches(f"{name} {about}"):
            files += [shown, f"    {about}"]
        elif found := [f"    {case}" for case in cases if matches(case)]:
            elsewhere += [shown, *found]
    return files + (["", "Single cases in other files:"] if files and elsewhere else []) + elsewhere
