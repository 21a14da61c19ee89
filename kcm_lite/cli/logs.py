"""Write the controller manager's log to standard error, as ``-v`` and ``--logging-format`` ask."""

import json
import logging
from collections import OrderedDict
from collections.abc import Iterator
from contextlib import contextmanager

from kcm_lite.client.log import SYNCS, causes, describe, logger
from kcm_lite.util.escaping import escape

REPEAT_SECONDS = 10.0


@contextmanager
def log_to_stderr(verbosity: int, form: str) -> Iterator[None]:
    """Print the log while the block runs. ``form`` is ``text`` or ``json``."""
    handler, previous = logging.StreamHandler(), logger.level
    level = max(logging.INFO - verbosity, 1)  # 0 would inherit the root logger's level
    handler.setFormatter(JsonFormatter() if form == "json" else TextFormatter())
    if level > SYNCS:
        handler.addFilter(RepeatFilter())
    logger.addHandler(handler)
    logger.setLevel(level)
    try:
        yield
    finally:
        logger.removeHandler(handler)
        logger.setLevel(previous)


class RepeatFilter(logging.Filter):
    """Passes each error at most once in `REPEAT_SECONDS`.

    An unreachable server counts as one error, however many controllers and informers report it.
    """

    def __init__(self) -> None:
        super().__init__()
        self._passed: OrderedDict[object, float] = OrderedDict()

    def filter(self, record: logging.LogRecord) -> bool:
        fields, passed = vars(record), self._passed
        if "error" not in fields or record.levelno < logging.WARNING:
            return True
        while passed and record.created - next(iter(passed.values())) >= REPEAT_SECONDS:
            passed.popitem(last=False)
        # The message is not part of the identity, because it may contain a generated name.
        identity = next(
            (type(cause) for cause in causes(fields["error"]) if isinstance(cause, OSError)),
            (fields["controller"], fields["action"], fields["key"], type(fields["error"])),
        )
        if identity in passed:
            return False
        passed[identity] = record.created
        return True


class TextFormatter(logging.Formatter):
    """One line per record, starting with the severity and the time as in upstream's log."""

    def format(self, record: logging.LogRecord) -> str:
        severity = record.levelname[0] if record.levelno > logging.INFO else "I"
        time = f"{self.formatTime(record, '%m%d %H:%M:%S')}.{int(record.created % 1 * 1e6):06}"
        return f"{severity}{time} " + escape(record.getMessage())


class JsonFormatter(logging.Formatter):
    """One JSON object per record, with upstream's keys. Errors have no ``v``."""

    def format(self, record: logging.LogRecord) -> str:
        fields = vars(record)
        line = {"ts": record.created * 1000, "msg": record.getMessage()}
        if record.levelno < logging.ERROR:
            line["v"] = max(logging.INFO - record.levelno, 0)
        line |= {name: fields[name] for name in ("controller", "key") if fields.get(name)}
        if "error" in fields:
            line["err"] = describe(fields["error"])
        return json.dumps(line)
