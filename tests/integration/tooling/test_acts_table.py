"""The books and the comparison of interop/failover/test_planned_acts.py."""

import math

import pytest

from tests.testkit.scenarios.acts_clients import STREAMS, Book, Reset, Span
from tests.testkit.scenarios.acts_table import MEASURES, Cell, regressions, render, worse
from tests.testkit.scenarios.failover_clients import History

pytestmark = pytest.mark.quick
FAILED = Cell("stop", "go", "failed transaction")
MOVED = Cell("drain", "go", "moved keys")


def table(figures=()):
    rows = {(act, "go"): dict.fromkeys(MEASURES, 0) for act in ("skip", "drain", "stop")}
    for cell, figure in dict(figures).items():
        rows[cell.act, cell.client][cell.measure] = figure
    return rows


@pytest.mark.parametrize(("cell", "baseline", "tolerated"), [
    (FAILED, 0, 2), (Cell("stop", "go", "failed keyed"), 10, 22), (MOVED, 0, 0),
    (Cell("stop", "go", "delivery pause"), 2, 8),
    (Cell("skip", "go", "delivery pause"), 2, 35)])
def test_a_cell_is_worse_beyond_its_tolerance(cell, baseline, tolerated):
    assert worse(table({cell: baseline}), table({cell: tolerated})) == set()
    assert worse(table({cell: baseline}), table({cell: tolerated + 1})) == {cell}
    assert worse(table({cell: tolerated + 1}), table({cell: baseline})) == set()


@pytest.mark.parametrize(("cell", "baseline", "figure"), [
    (FAILED, 20, 3), (Cell("drain", "go", "failed keyed"), 1, 1),
    (Cell("stop", "go", "send pause"), math.inf, 60)])
def test_a_bad_baseline_is_no_excuse(cell, baseline, figure):
    assert worse(table({cell: baseline}), table({cell: figure})) == {cell}


def test_a_silent_broker_group_excuses_only_the_sends_to_its_queues():
    def beside_a_silent_group(figure):
        return {("amnesia", "java"): dict.fromkeys(MEASURES, figure)}

    judged = {cell.measure for cell in worse(beside_a_silent_group(0), beside_a_silent_group(99))}
    assert set(MEASURES) - judged == {"failed keyed", "send pause"}
    assert Cell("amnesia", "java", "delivery pause") in worse(beside_a_silent_group(99),
                                                              beside_a_silent_group(6))


def test_only_a_cell_that_is_worse_twice_is_a_regression():
    asked = []
    candidates = [table({FAILED: 20, MOVED: 1}),
                  table({FAILED: 9, Cell("drain", "go", "repeats"): 99})]

    def measure(acts):
        asked.append(acts)
        return table(), candidates.pop(0)

    assert regressions(measure, ["skip", "drain", "stop"]) == [FAILED]
    assert asked == [["skip", "drain", "stop"], ["drain", "stop"]]


def test_nothing_is_repeated_if_nothing_is_worse():
    results = [(table({FAILED: 20}), table())]
    assert regressions(lambda _: results.pop(), ["stop"]) == []


def test_the_table_marks_a_worse_cell():
    text = render(table(), table({FAILED: 20}))
    assert "0 / 20 !" in text.splitlines()[-1]
    assert text.count("!") == 1


def book_of(stream, count, deliveries):
    """Message N is sent from second N to N + 0.5. `deliveries` has the times by way and number."""
    book = Book(History(STREAMS), ["broadcast"])
    for number in range(count):
        book.history.note(number, "sending", f"{stream}:{number}")
        book.history.note(number + 0.5, "sent", f"{stream}:{number}")
    book.deliveries.update({(way, f"{stream}:{number}"): times
                            for (way, number), times in deliveries.items()})
    return book


def test_each_way_of_consuming_is_owed_each_message():
    book = book_of("plain", 2, {("push", 0): [1, 2, 9], ("push", 1): [4], ("broadcast", 0): [1]})
    assert book.lost(Span(0, 5)) == ["plain:1 (broadcast)"]
    book.deliveries["broadcast", "plain:1"] = [2]
    figures = book.figures(Span(0, 5), {})
    assert (figures["repeats"], figures["delivery pause"]) == (1, 2.5)


def test_one_hidden_message_is_no_pause_of_a_popping_consumer():
    book = book_of("keyed", 2, {("orderly", 0): [60.5], ("orderly", 1): [2]})
    assert book.figures(Span(0, 5), {})["delivery pause"] == 60
    book.popping = ["orderly"]
    assert book.figures(Span(0, 5), {})["delivery pause"] == 1.5


def test_a_rewind_owes_one_replay():
    book = book_of("keyed", 4, {("orderly", 0): [1, 6], ("orderly", 1): [2, 6],
                                ("orderly", 2): [3, 6, 7], ("orderly", 3): [4]})
    span = Span(0, 9, Reset(began=5, ended=5.5, target=1))
    assert book.lost(span) == ["keyed:3 (orderly)"]
    assert book.figures(span, {})["repeats"] == 2


def test_a_skip_excuses_only_earlier_messages():
    book = book_of("keyed", 3, {})
    assert book.lost(Span(0, 9, Reset(1, 1.5, math.inf))) == ["keyed:2 (orderly)"]


def test_a_key_counts_as_moved_in_the_act_that_moves_it():
    book = book_of("keyed", 14, {})
    queues = {"keyed:0": "broker-a", "keyed:1": "broker-b", "keyed:7": "broker-b",
              "keyed:12": "broker-c"}
    moved = [book.figures(span, queues)["moved keys"] for span in (Span(0, 9), Span(9, 20))]
    assert moved == [0, 1]
