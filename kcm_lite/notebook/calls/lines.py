"""Record which lines each call runs.

A call's code is its own function, the other parts of the Go function, and the functions that
those define. For ``manageReplicas``, that is ``manage_replicas``, its part ``create_missing``, and
the closure ``create``, although that one runs inside the call of ``slowStartBatch``.
"""

from types import CodeType, FrameType

from kcm_lite.notebook.calls.call import Call, Site
from kcm_lite.notebook.calls.names import go_functions


class LineRecorder:
    """Fills in the ``lines`` of calls.

    Attributes:
        helpers: The qualified names of the parts and closures that can belong to a call.
    """

    def __init__(self) -> None:
        self.helpers = {
            path.partition(":")[2] for row in go_functions() if row.callers for path in row.helpers
        }
        self._running: dict[FrameType, list[set[int]]] = {}

    def follow(self, frame: FrameType, call: Call) -> None:
        """Add a frame's lines to a call."""
        code = frame.f_code
        if code not in call.lines:
            # A coroutine can predate the recording. Its earlier lines must not count as skipped.
            call.lines[code] = set(range(code.co_firstlineno, frame.f_lineno + 1))
            self.helpers.update(
                value.co_qualname
                for value in code.co_consts
                if isinstance(value, CodeType) and value.co_name.isidentifier()
            )
        self._running.setdefault(frame, []).append(call.lines[code])

    def follow_helper(self, frame: FrameType, call: Call | None) -> None:
        """Follow a part or a closure for the nearest call to which it belongs, if there is one."""
        module = frame.f_globals.get("__name__", "").removeprefix("kcm_lite.")
        path = f"{module}:{frame.f_code.co_qualname}"
        while call is not None:
            if path in call.function.helpers:
                self.follow(frame, call)
                return
            for code, lines in call.lines.items():
                if frame.f_code in code.co_consts:
                    self._running.setdefault(frame, []).append(lines)
                    return
            call = call.caller

    def is_following(self, frame: FrameType) -> bool:
        """Return whether any call needs the frame's lines."""
        return frame in self._running

    def site(self, frame: FrameType, call: Call) -> Site | None:
        """Return the line that a frame is running, if the frame is part of a call's code."""
        for followed in self._running.get(frame, ()):
            for code, lines in call.lines.items():
                if lines is followed:
                    return code, frame.f_lineno
        return None

    def note_line(self, frame: FrameType) -> None:
        """Record the line that a frame is about to run."""
        for lines in self._running.get(frame, ()):
            lines.add(frame.f_lineno)

    def leave(self, frame: FrameType) -> None:
        """Stop following a frame that has returned."""
        self._running.pop(frame, None)

    def leave_all(self) -> None:
        """Stop following all frames, because a coroutine can outlive the recording."""
        for frame in self._running:
            frame.f_trace = None
        self._running.clear()
