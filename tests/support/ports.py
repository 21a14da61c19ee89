"""A port for a server that cannot choose its own."""

import socket
import sys
from contextlib import contextmanager


@contextmanager
def reserved_port(address="127.0.0.1", port=0):
    """Yield a free port, which Linux assigns to no other socket until the block ends.

    The server must set ``SO_REUSEADDR``, as those of Go and of Python's standard library do.
    """
    with socket.socket() as holder:
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind((address, port))
        port = holder.getsockname()[1]
        if sys.platform != "linux":  # elsewhere, the holder would keep the server out too
            holder.close()
        yield port
