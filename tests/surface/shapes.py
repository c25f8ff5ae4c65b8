"""Turns an output into facts about its shape, each a line of text.

A position is part of a fact, so a column that moves is a fact that is gone.
"""

import json
import re
from collections.abc import Iterator

# Scripts compare these members with fixed words, so their values are facts too.
WORDS = {"health", "healthy", "state", "status", "role", "membership", "severity", "result"}
# The rows of a list differ in shape by these members.
SELECTORS = "code", "check"
# What these checks of `doctor` find depends on the host, or on how a test starts its servers.
HOST_CHECKS = {"disk", "fsync", "descriptors", "clock"}
INCIDENTAL_CHECKS = {"restarts", "growth"}
TYPES = {dict: "object", list: "array", str: "string", bool: "boolean", int: "integer",
         float: "number"}


def blames_host(output: str) -> bool:
    """Whether `doctor` has found a fault that no test stages, and that changes its exit status."""
    return bool(re.search(r"disk-filling|disk-slow|descriptors-scarce|clock-skew", output))


def _of_item(item: object, path: str) -> Iterator[str]:
    if not isinstance(item, dict) or "check" not in item:
        yield from _of_value(item, f"{path}[]")
    elif item["check"] in HOST_CHECKS:
        yield f"{path}[check={item['check']}] object"
    elif item["check"] not in INCIDENTAL_CHECKS:
        for key in filter(item.get, SELECTORS):
            yield from _of_value({name: value for name, value in item.items()
                                  if key == "code" or name != "evidence"},
                                 f"{path}[{key}={item[key]}]")


def _of_value(value: object, path: str) -> Iterator[str]:
    yield f"{path} {TYPES.get(type(value), 'null')}"
    if isinstance(value, list):
        for item in value:
            yield from _of_item(item, path)
    elif isinstance(value, dict):
        for key, member in value.items():
            name = "*" if key[:1].isdigit() else key  # An address or an id.
            yield from _of_value(member, f"{path}.{name}")
            if key in WORDS and re.fullmatch(r'"[A-Za-z_ -]+"|true|false', json.dumps(member)):
                yield f"{path}.{name} = {json.dumps(member)}"


def of_json(text: str) -> set[str]:
    """The path and type of each member of one or more documents. Other text has no facts."""
    facts: set[str] = set()
    while text := text.lstrip():
        try:
            document, end = json.JSONDecoder().raw_decode(text)
        except json.JSONDecodeError:
            return set()
        facts.update(_of_value(document, "$"))
        text = text[end:]
    return facts


def of_text(text: str) -> set[str]:
    """The columns of each table, and the labels of a result that has a line per member."""
    facts = set()
    tables = 0
    for number, line in enumerate(text.splitlines()):
        cells = re.split(r"  +", line.strip())
        if len(cells) > 1 and all(re.fullmatch(r"[A-Z][A-Z0-9 /%().-]*", cell) for cell in cells):
            tables += 1
            facts |= {f"table {tables} column {at:02} {cell}" for at, cell in enumerate(cells, 1)}
            if number == 0:
                facts.add("table 1 begins the output")
        elif tables == 0 and (label := re.match(r"([a-z][\w/-]*(?: [\w/()-]+)*)  ", line)):
            facts.add(f"label {label[1]}")
    return facts


def of_metrics(text: str) -> set[str]:
    """The type of each metric, the labels of its series, and a histogram's bounds."""
    facts = set(re.findall(r"^# TYPE (.*)", text, re.MULTILINE))
    for name, labels in re.findall(r"^(\w+)(\{.*\})? ", text, re.MULTILINE):
        facts.add(f"{name} series")
        facts |= {f"{name} bound {value}" if label == "le" else f"{name} label {label}"
                  for label, value in re.findall(r'(\w+)="([^"]*)"', labels)}
    return facts
