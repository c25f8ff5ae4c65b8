"""The times and sizes of a run, which follow from its length."""

from dataclasses import dataclass

from tests.testkit.sizes import MIB

KIB = 1 << 10
ORDERED_PER_SECOND = 10


@dataclass(frozen=True)
class Plan:
    seconds: float

    @property
    def retention(self) -> float:
        """Longer than a consumer may be stuck, so that expiry explains no missing message."""
        return max(self.seconds / 7, 360)

    @property
    def local_retention(self) -> float:
        return self.seconds / 45

    @property
    def restore_window(self) -> float:
        return max(self.seconds / 45, 60)

    @property
    def steady_from(self) -> float:
        """Until then the archive is expected to grow."""
        return 1.5 * self.retention + self.restore_window

    @property
    def rest(self) -> float:
        """The mean time between two events."""
        return self.seconds / 300

    @property
    def sample_interval(self) -> float:
        return min(self.seconds / 60, 10)

    @property
    def ordered_size(self) -> int:
        """Even a short run fills three segments of one broker group, which can then trim."""
        size = 3 * 64 * MIB / (self.seconds / 2 * ORDERED_PER_SECOND)
        return int(min(max(size, 8 * KIB), 512 * KIB))
