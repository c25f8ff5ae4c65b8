"""A lane is a range of ports and loopback addresses that one process on this machine may use.

Asking the kernel for a free port would not do, because a killed node's ports look free.
"""

import errno
import functools
import itertools
import os
import socket
import time

LANES = 8


@functools.cache
def lane():
    """Claims a lane for the life of this process, and waits if all are taken. Its child processes
    share it. The first call must come before the thread enters another network namespace."""
    if "RAFTMQ_LANE" not in os.environ:
        os.environ["RAFTMQ_LANE"] = str(_claim())
    return int(os.environ["RAFTMQ_LANE"])


def _claim():
    """An abstract socket's name has the scope of a port, whichever user or checkout holds it, and
    the kernel frees it when its process dies."""
    claim = socket.socket(socket.AF_UNIX)
    for number in itertools.cycle(range(LANES)):
        try:
            claim.bind(f"\0raftmq-test-lane-{number}")
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
            if number == LANES - 1:
                time.sleep(1)
        else:
            claim.detach()
            return number
