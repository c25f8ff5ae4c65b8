"""Keeps a backlog cold, as if it were much larger than the page cache.

Evicting it all before each pass would free a gigabyte at once. A hypervisor that takes back free
memory (virtio-balloon's page reporting) then pauses the whole disk for up to hundreds of
milliseconds, whatever program runs. Here a few pages are freed at a time, and used again."""

import collections
import ctypes
import mmap
import os
import threading
from collections.abc import Collection
from pathlib import Path

from tests.bench import machine
from tests.testkit.sizes import MIB

CHUNK = 4 * MIB
KEPT_CHUNKS = 64
PERIOD_SECONDS = 0.02
LIBC = ctypes.CDLL(None, use_errno=True)


class Watched:
    """A file that is read from front to back."""

    def __init__(self, path: str, mappings: list[tuple[int, int]]) -> None:
        self.file = os.open(path, os.O_RDONLY)
        self.view = mmap.mmap(self.file, 0, access=mmap.ACCESS_COPY)
        self.address = ctypes.addressof(ctypes.c_char.from_buffer(self.view))
        self.mappings = mappings  # The servers that map it, and where.
        self.next = 0  # The first chunk that this pass has not read.

    def has_read(self, offset: int) -> bool:
        resident = ctypes.c_ubyte()
        last = offset + CHUNK - mmap.PAGESIZE
        return last < len(self.view) and LIBC.mincore(
            ctypes.c_void_p(self.address + last), ctypes.c_size_t(1),
            ctypes.byref(resident)) == 0 and bool(resident.value & 1)

    def evict(self, offset: int, size: int) -> None:
        """Needs root if a server maps the file."""
        for pid, start in self.mappings:
            machine.page_out(pid, start + offset, start + offset + size)
        os.posix_fadvise(self.file, offset, size, os.POSIX_FADV_DONTNEED)


class SmallCache(threading.Thread):
    """Evicts the large files below a folder now, and each chunk soon after it has been read."""

    def __init__(self, folder: str, pids: Collection[int]) -> None:
        super().__init__()
        mapped = collections.defaultdict(list)
        for pid in pids:
            for line in Path(f"/proc/{pid}/maps").read_text().splitlines():
                addresses, *_, path = line.split(maxsplit=5)
                mapped[path].append((pid, int(addresses.partition("-")[0], 16)))
        self.files = [Watched(str(path), mapped[str(path)][:1])
                      for path in Path(folder).resolve().rglob("*")
                      if path.is_file() and path.stat().st_size >= CHUNK]
        self.kept: collections.deque[tuple[Watched, int]] = collections.deque()
        self.ending = threading.Event()
        for file in self.files:
            file.evict(0, len(file.view))

    def rewind(self) -> None:
        """A new pass begins."""
        for file in self.files:
            file.next = 0

    def run(self) -> None:
        while not self.ending.wait(PERIOD_SECONDS):
            for file in self.files:
                while file.has_read(file.next) and (file, file.next) not in self.kept:
                    self.kept.append((file, file.next))
                    file.next += CHUNK
            while len(self.kept) > KEPT_CHUNKS:
                file, offset = self.kept.popleft()
                file.evict(offset, CHUNK)
        for file in self.files:
            file.view.close()
            os.close(file.file)
