"""What /proc, /sys and the disk say about this machine."""

import concurrent.futures
import contextlib
import ctypes
import mmap
import os
import platform
import re
import socket
import sys
import tempfile
import time
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import Any, NamedTuple

from tests.bench.windows import Usage
from tests.testkit.sizes import MIB

TICKS = os.sysconf("SC_CLK_TCK")
PF_KTHREAD = 0x00200000
SYS_PROCESS_MADVISE, MADV_PAGEOUT = 440, 21
PROBE_BYTES = 256 * MIB


class Task(NamedTuple):
    """A process or a thread. Times are seconds."""

    name: str
    parent: int
    in_kernel: bool
    user: float
    kernel: float
    reaped: float  # Of children that have ended.
    threads: int
    resident_bytes: int


def tasks(folder: str) -> Iterator[tuple[int, Task]]:
    for entry in filter(str.isdigit, os.listdir(folder)):
        try:
            head, _, tail = Path(folder, entry, "stat").read_text(errors="replace").rpartition(")")
        except OSError:
            continue  # It has ended.
        field = [0, *map(int, tail.split()[1:22])]  # field[n] is number n + 3 in proc(5).
        yield int(entry), Task(
            head.partition("(")[2], field[1], bool(field[6] & PF_KTHREAD), field[11] / TICKS,
            field[12] / TICKS, (field[13] + field[14]) / TICKS, field[17],
            field[21] * mmap.PAGESIZE)


def processor_times() -> tuple[float, float, float]:
    """Seconds of all cores: in all, idle, and stolen by the hypervisor."""
    ticks = [int(word) for word in Path("/proc/stat").read_text().split()[1:9]]
    return sum(ticks) / TICKS, (ticks[3] + ticks[4]) / TICKS, ticks[7] / TICKS


def busy_share(seconds: float) -> float:
    """Unlike a sum over processes, this sees those outside a container too."""
    before = processor_times()
    time.sleep(seconds)
    after = processor_times()
    return 1 - (after[1] - before[1]) / (after[0] - before[0])


def disk_statistics() -> Path:
    device = os.stat(tempfile.gettempdir()).st_dev
    return Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")


def cpu_seconds(pids: Collection[int]) -> float:
    """Exact, unlike the ticks in /proc. The clock's id is what clock_getcpuclockid() returns."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def private_megabytes(pid: int) -> float:
    status = Path(f"/proc/{pid}/status").read_text()
    return int(re.search(r"RssAnon:\s*(\d+)", status)[1]) * 1024 / 1e6


def compiler_seconds(pid: int) -> float:
    return sum(thread.user + thread.kernel for _, thread in tasks(f"/proc/{pid}/task")
               if "CompilerThre" in thread.name)


def isolate(**variables: str) -> None:
    """Runs this script again in a network namespace, unless it is in one. RocketMQ's replication
    and proxy ports listen on all interfaces."""
    if any(name != "lo" for _, name in socket.if_nameindex()):
        user = ["--map-root-user"] if os.geteuid() else []
        os.execvpe("unshare", ["unshare", "--net", *user, "sh", "-c",
                               'ip link set lo up && exec "$@"', "sh", sys.executable,
                               *sys.orig_argv[1:]], {**os.environ, **variables})


def context_switches() -> int:
    return int(Path("/proc/stat").read_text().partition("\nctxt ")[2].split()[0])


def segments_sent() -> int:
    names, values = (line.split() for line in Path("/proc/net/snmp").read_text().splitlines()
                     if line.startswith("Tcp:"))
    return int(values[names.index("OutSegs")])


def usage(servers: Collection[int]) -> Usage:
    """The counters now. This script and its children other than `servers` are the driver."""
    found = dict(tasks("/proc"))

    def ours(pid: int) -> bool:
        return pid == os.getpid() or (pid in found and ours(found[pid].parent))

    def total(pids: Collection[int]) -> float:
        return sum(found[pid].user + found[pid].kernel + found[pid].reaped for pid in pids)

    own = set(filter(ours, found))
    kernel = {pid for pid, task in found.items() if task.in_kernel}
    sectors = disk_statistics().read_text().split()
    return Usage(
        seconds=time.monotonic(), server_user=sum(found[pid].user for pid in servers),
        server_kernel=sum(found[pid].kernel for pid in servers), driver=total(own - set(servers)),
        compilers=sum(compiler_seconds(pid) for pid in own if found[pid].name == "java"),
        kernel_threads=total(kernel), foreign=total(found.keys() - own - kernel),
        stolen=processor_times()[2], read_bytes=int(sectors[2]) * 512,
        written_bytes=int(sectors[6]) * 512, flushes=int(sectors[15]),
        switches=context_switches(), packets=segments_sent())


def describe() -> dict[str, Any]:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    return {"processor": model[1] if model else platform.machine(), "cores": os.cpu_count(),
            "memoryGiB": round(os.sysconf("SC_PHYS_PAGES") * mmap.PAGESIZE / 2**30),
            "kernel": ".".join(platform.release().split(".")[:2]),
            "boot": Path("/proc/sys/kernel/random/boot_id").read_text().strip()}


def synced_rates() -> dict[str, float]:
    """MB/s of direct 1 MiB writes, each synced: into new blocks, then over them again."""
    block = mmap.mmap(-1, MIB)
    block.write(os.urandom(MIB))

    def write(file: int) -> None:
        for offset in range(0, PROBE_BYTES, MIB):
            os.pwrite(file, block, offset)
            os.fdatasync(file)

    rates = {}
    for writers, title in ((1, "1 writer"), (3, "3 writers")):
        with contextlib.ExitStack() as stack:
            pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(writers))
            files = [os.open(tempfile.gettempdir(), os.O_TMPFILE | os.O_WRONLY | os.O_DIRECT, 0o600)
                     for _ in range(writers)]
            for file in files:
                stack.callback(os.close, file)
                os.posix_fallocate(file, 0, PROBE_BYTES)
            for blocks in ("new blocks", "rewritten"):
                began = time.monotonic()
                list(pool.map(write, files))
                rates[f"{title}, {blocks}"] = (
                    writers * PROBE_BYTES / 1e6 / (time.monotonic() - began))
    return rates


def page_out(pid: int, start: int, end: int) -> None:
    process = os.pidfd_open(pid)
    vector = (ctypes.c_size_t * 2)(start, end - start)
    done = ctypes.CDLL(None, use_errno=True).syscall(
        SYS_PROCESS_MADVISE, process, vector, ctypes.c_size_t(1), MADV_PAGEOUT, 0)
    os.close(process)
    if done < 0:
        raise OSError(ctypes.get_errno(), "process_madvise cannot evict a mapped file")
