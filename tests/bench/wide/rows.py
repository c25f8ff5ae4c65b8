"""What the table's rows have in common."""

import dataclasses
from collections.abc import Callable

from tests.bench.wide.sites import Site
from tests.bench.wide.stock import Sizes
from tests.bench.wide.timing import Figures


@dataclasses.dataclass(frozen=True)
class Turn:
    site: Site
    sizes: Sizes
    seconds: float  # Of a window.
    warm_up: float  # The least seconds for which a stock client's load runs before it is timed.


@dataclasses.dataclass(frozen=True)
class Row:
    title: str
    interface: str
    measure: Callable[[Turn], Figures]  # Raises Failed.
    on_apache: bool = False
    paced: bool = False  # Its rate is fixed, so only its cost compares.

    @property
    def name(self) -> str:
        return f"{self.title} ({self.interface})"
