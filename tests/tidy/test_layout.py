"""The Python tests keep the layout of decision 0131."""

import ast
import re

import pytest

from tests.testkit.codes import Request, Response
from tests.testkit.paths import ROOT, TESTS

FIRST_RELEASE = set((TESTS / "tidy/unlinted.txt").read_text().splitlines())
CODE_ARGUMENT = {"invoke": 0, "oneway": 0, "call": 1}  # Where each takes the request's code.


def troubles(source):
    """Yields a line's number and what to do about it."""
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Import() | ast.ImportFrom() if re.search(r"\btest_", ast.unparse(node)):
                yield node.lineno, "move what both modules need to tests/testkit"
            case ast.Attribute(value=ast.Name("sys"), attr="path"):
                yield node.lineno, "import from the package tests, and run with python3 -m"
            case ast.FunctionDef(name) if re.match(r"test_\d", name):
                yield node.lineno, "let the test pass alone, and drop its number"
            case ast.Call(ast.Name(name) | ast.Attribute(attr=name)) if name in CODE_ARGUMENT:
                match node.args[CODE_ARGUMENT[name]:]:
                    case [ast.Constant(int(code)), *_] if code in set(Request):
                        yield node.lineno, f"write Request.{Request(code).name}"


def newer(pattern):
    return [path for path in sorted(TESTS.glob(pattern))
            if str(path.relative_to(ROOT)) not in FIRST_RELEASE]


@pytest.mark.parametrize("source", [
    "from tests.integration.test_tls import Tls", "from tests.integration import test_tls",
    "sys.path += [here]", "def test_2_then(self): pass", "broker.invoke(310)", "call(broker, 37)"],
    ids=["name", "module", "path", "number", "invoke", "call"])
def test_each_trouble_is_noticed(source):
    assert len(list(troubles(source))) == 1


def test_no_module_has_a_trouble():
    found = [f"{path.relative_to(ROOT)}:{line}: {advice}"
             for path in newer("**/*.py") for line, advice in troubles(path.read_text())]
    assert not found, "\n".join(found)


def test_each_test_module_is_in_the_package_of_a_subject():
    for path in newer("integration/**/test_*.py") + newer("interop/**/test_*.py"):
        assert path.parents[2] == TESTS, f"move {path} into the folder of a subject"
        assert path.with_name("__init__.py").exists(), f"{path.parent} needs an __init__.py"


def test_the_codes_are_those_of_the_product():
    def declared(file, pattern, prefix=""):
        text = (ROOT / "common/remoting" / file).read_text()
        return {prefix + name: int(number) for name, number in re.findall(pattern, text)}

    requests = declared("codes.h", r"X\((\w+), (\d+), TO_") | declared(
        "extension_table.h", r"(?:SERVED|OTHER)\((\w+), (\d+),", "RAFTMQ_")
    assert dict(Request.__members__) == requests
    assert dict(Response.__members__) == declared("codes.h", r"X\((\w+), (\d+)\)")
