"""Standard streams that let a command finish after its reader has closed the pipe, as head does."""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from typing import Any, TextIO, cast

from kcm_lite.cli.terminal import discard_output


class _Stream:
    """Wraps a stream, and discards all output after its first error.

    Args:
        stream: The real stream.
        name: Names the stream in an error other than a closed pipe. Without it, none is raised.
    """

    def __init__(self, stream: TextIO, name: str = "") -> None:
        self._stream = stream
        self._name = name

    def write(self, text: str) -> int:
        with self._handling_errors():
            self._stream.write(text)
        return len(text)

    def flush(self) -> None:
        with self._handling_errors():
            self._stream.flush()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)

    @contextmanager
    def _handling_errors(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            discard_output(self._stream)
            if self._name and not isinstance(error, ConnectionError):
                raise OSError(error.errno, error.strerror, self._name) from None


@contextmanager
def guarded_streams() -> Iterator[None]:
    """Wrap standard output and standard error. A stream is None if the caller has closed it."""
    with (
        open(os.devnull, "w", encoding="utf-8") as nowhere,
        redirect_stdout(cast(TextIO, _Stream(sys.stdout or nowhere, "standard output"))),
        redirect_stderr(cast(TextIO, _Stream(sys.stderr or nowhere))),
    ):
        yield
