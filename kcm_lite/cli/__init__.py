"""The ``kcm-lite`` command.

It exits with status 0 on success, 1 if an assertion or a check of ``--fail-on`` fails, 2 if the
input is invalid or a file cannot be read or written, and 3 if the check ``stuck`` cannot tell how a
dump's workloads will end.
"""

import logging
import sys
import warnings
from collections.abc import Sequence
from io import TextIOWrapper

from kcm_lite.cli.arguments import parser as parser
from kcm_lite.cli.arguments import run_command
from kcm_lite.cli.streams import guarded_streams
from kcm_lite.cli.terminal import EscapingFormatter, print_file_error
from kcm_lite.util.escaping import escape


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command and return its exit code."""
    words = list(sys.argv[1:] if argv is None else argv) or ["--help"]
    if isinstance(sys.stdout, TextIOWrapper) and sys.stdout.errors in ("strict", "surrogateescape"):
        sys.stdout.reconfigure(errors="replace")  # a title may not be encodable
    if logging.lastResort is not None:
        logging.lastResort.setFormatter(EscapingFormatter())
    # A user needs the message of a warning, such as a skipped check, but not our source line.
    python_format = warnings.formatwarning
    warnings.formatwarning = lambda message, *_, **__: f"kcm-lite: {escape(str(message))}\n"
    try:
        with guarded_streams():
            return _run(words)
    except KeyboardInterrupt:
        # The run's tasks are abandoned midway, and Python would report each as it collects them.
        logging.disable()
        warnings.filterwarnings("ignore", "coroutine .* was never awaited", RuntimeWarning)
        sys.unraisablehook = lambda _: None
        return 130
    finally:
        warnings.formatwarning = python_format


def _run(words: list[str]) -> int:
    """Run a command, and report any file error that it does not handle itself."""
    try:
        try:
            return _dispatch(words)
        finally:
            sys.stdout.flush()  # also after --help, which raises SystemExit
    except OSError as error:
        return print_file_error(error)


def _dispatch(words: list[str]) -> int:
    if words[0] == "controller-manager":  # its flags follow Go's syntax, not argparse's
        return run_command("controllermanager", words[1:])
    args = parser().parse_args(words)
    code: int = args.run(args)
    return code
