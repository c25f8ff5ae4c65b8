"""Writes measurements into docs/performance.md, between the markers of their part."""

import pathlib
import re
import statistics

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
BASELINE = "baseline"  # Printed, but not published.
COLOURS = ("#1d4ed8", "#7aa7f7", "#4b5563", "#8b93a1", "#c3c8d0")


def number(value):
    return f"{float(f'{value:.3g}'):,.0f}" if value >= 100 else f"{value:.3g}"


def table(rows):
    names = list(max(rows.values(), key=len))
    lines = [["", *names], ["---", *["---:"] * len(names)]]
    lines += [
        [figure, *(number(row[name]) if name in row else "failed" for name in names)]
        for figure, row in rows.items()
    ]
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def chart(rows):
    """Horizontal bars as SVG; each workload has its own scale."""
    parts, y = [], 8
    for figure, row in rows.items():
        y += 22
        parts.append(f'<text x="12" y="{y}" font-weight="bold">{figure} (messages/s)</text>')
        for (name, value), colour in zip(row.items(), COLOURS, strict=False):
            y += 19
            width = 460 * value / max(row.values())
            parts += [
                f'<text x="150" y="{y}" text-anchor="end">{name}</text>',
                f'<rect x="158" y="{y - 12}" width="{width:.0f}" height="15" fill="{colour}"/>',
                f'<text x="{164 + width:.0f}" y="{y}">{number(value)}</text>',
            ]
        y += 8
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="710" height="{y + 10}" font-size="13" '
        'font-family="sans-serif">\n<rect width="100%" height="100%" fill="white"/>\n'
        + "\n".join(parts)
        + "\n</svg>\n"
    )


def publish(part, found):
    """`found` is {figure: {contender: values}}; the medians are published."""
    rows = {
        figure: {name: statistics.median(values) for name, values in row.items()}
        for figure, row in found.items()
    }
    print(table(rows), flush=True)
    if part == "brokers":
        (DOCS.parent / "build" / "performance.svg").write_text(chart(rows), "utf-8")
    for row in rows.values():
        # Apache's JVM is not warm yet when it is measured.
        for name in [name for name in row if name == BASELINE or name.startswith("Apache")]:
            del row[name]
    page = DOCS / "performance.md"
    text, count = re.subn(
        rf"(?s)(<!-- {part} -->\n).*?(<!-- end -->)",
        lambda match: f"{match[1]}\n{table(rows)}\n{match[2]}",
        page.read_text("utf-8"),
    )
    if count != 1:
        raise ValueError(f"{page} has no markers for {part}")
    page.write_text(text, "utf-8")
