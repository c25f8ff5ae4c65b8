"""This build keeps the public surface of every release, as tests/golden/surface records it."""

import pytest

from tests.surface import promise
from tests.surface.check import Check
from tests.surface.scenes import SCENES


@pytest.fixture(scope="module")
def promised():
    return promise.of_all_releases()


@pytest.mark.parametrize("scene", [
    pytest.param(name, marks=[pytest.mark.quick] if name == "declared" else []) for name in SCENES])
def test_it_has_only_grown(scene, promised, tmp_path):
    check = Check(scene, promised, tmp_path)
    SCENES[scene](check)
    if breaks := check.breaks():
        pytest.fail("\n".join(["Change the product, not the record (docs/internals/surface.md):",
                               *breaks]), pytrace=False)
