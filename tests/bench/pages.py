"""Which table of a run stands where in the docs. Pure."""

from tests.bench import chinese, stock_tables, tables
from tests.bench.report import PERFORMANCE
from tests.bench.results import Run


def headline_pages(run: Run) -> dict[str, dict[str, str]]:
    """{page: {marker: content}}."""
    return {"README.md": {"headline": stock_tables.headline(run)},
            "README.zh-CN.md": {"headline": chinese.translated(stock_tables.headline(run))},
            PERFORMANCE: {"transactions": stock_tables.transactions(run)}}


def pages(run: Run) -> dict[str, dict[str, str]]:
    """The same for all tables."""
    parts = (tables.setting, stock_tables.stock, stock_tables.paced, tables.throughput,
             tables.costs, tables.latency, tables.backlog, tables.idle, tables.disk)
    found = headline_pages(run)
    found[PERFORMANCE] |= {part.__name__: part(run) for part in parts}
    return found
