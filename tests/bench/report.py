"""Markdown tables, and their place between markers in the docs."""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from tests.testkit.paths import ROOT

PERFORMANCE = "docs/reference/performance.md"


def number(value: float) -> str:
    """Three significant digits."""
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.0f}" if rounded >= 100 else f"{rounded:g}"


def markdown(head: Sequence[str], rows: Sequence[Sequence[str]], text_columns: int = 1) -> str:
    rule = ["---"] * text_columns + ["---:"] * (len(head) - text_columns)
    return "".join(f"| {' | '.join(line)} |\n" for line in (head, rule, *rows))


def table(rows: Mapping[str, Mapping[str, float]]) -> str:
    """`rows` is {figure: {column: value}}."""
    names = list(max(rows.values(), key=len))
    return markdown(["", *names], [
        [figure, *(number(row[name]) if name in row else "failed" for name in names)]
        for figure, row in rows.items()])


def fill(text: str, part: str, content: str) -> str:
    """Replaces what stands between <!-- part --> and the next <!-- end -->."""
    text, count = re.subn(rf"(?s)(<!-- {re.escape(part)} -->\n)(?:(?!<!--).)*(<!-- end -->)",
                          lambda match: f"{match[1]}\n{content}\n{match[2]}", text)
    if count != 1:
        raise ValueError(f"the page needs one pair of markers for {part}")
    return text


def write(pages: Mapping[str, Mapping[str, str]], root: Path = ROOT) -> None:
    """`pages` is {path: {part: content}}. If a marker is missing, no page changes."""
    texts = {page: (root / page).read_text("utf-8") for page in pages}
    for page, parts in pages.items():
        for part, content in parts.items():
            texts[page] = fill(texts[page], part, content)
    for page, text in texts.items():
        (root / page).write_text(text, "utf-8")
