"""Which table of a run stands where in the docs. Pure."""

from tests.bench import stock_tables, tables
from tests.bench.report import PERFORMANCE
from tests.bench.results import Run


def pages(run: Run) -> dict[str, dict[str, str]]:
    """{page: {marker: content}}."""
    return {PERFORMANCE: {"transactions": f"{tables.setting(run)}\n{stock_tables.headline(run)}",
                          "idle": tables.idle(run)}}
