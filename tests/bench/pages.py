"""Which table of a run stands where in the docs. Pure."""

from tests.bench import tables
from tests.bench.report import PERFORMANCE
from tests.bench.results import Run


def pages(run: Run) -> dict[str, dict[str, str]]:
    """{page: {marker: content}}."""
    return {PERFORMANCE: {"idle": tables.idle(run)}}
