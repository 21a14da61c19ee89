"""The regular expression of a ``matches`` assertion, which must not stall a run.

The syntax is Python's, but Python's engine can take exponential time and cannot be interrupted
portably. RE2 runs in linear time, so it answers where both agree. Otherwise, a child process does.
"""

import json
import re
import subprocess
import sys
from functools import cache

from kcm_lite.api.custom import patterns
from kcm_lite.sim.input.check import BadInput, Problem

TIMEOUT = 3  # seconds

# RE2 accepts these with another meaning: {,n}, leading zeros, [:alpha:] and group references.
_OTHER_MEANING = re.compile(r"\{,|[{,]0\d|\[:|\\\d|[^\t\n -~]")
# The engines differ in Unicode classes, in $ before a final line break, and in \B on "".
_PLAIN_TEXT = re.compile(r"[\t\n -~]*[\t -~]")
_CHILD = "import json, re, sys; print(re.search(*json.load(sys.stdin)) is not None)"


class Pattern:
    """A regular expression, and the path of its field in the scenario.

    Attributes:
        search: Returns whether a value contains a match. Raises `BadInput` if that takes too long.
    """

    def __init__(self, pattern: str, path: str) -> None:
        self._compiled, self._path = re.compile(pattern), path
        self.search = cache(self._search)  # an assertion tests the same value at every step

    def _search(self, value: str) -> bool:
        pattern = self._compiled.pattern
        same = _PLAIN_TEXT.fullmatch(value) and not _OTHER_MEANING.search(pattern)
        if same and not patterns.unavailable_warning() and not patterns.syntax_error(pattern):
            return patterns.matches(pattern, value)
        command = [sys.executable or "", "-I", "-S", "-c", _CHILD]
        question = json.dumps([pattern, value]).encode()
        try:
            answer = subprocess.check_output(command, input=question, timeout=TIMEOUT)
        except subprocess.TimeoutExpired:
            text = (
                f"matching took more than {TIMEOUT} seconds; "
                "remove nested repetition, such as (a+)+, from the pattern"
            )
            raise BadInput([Problem(self._path, text)]) from None
        except OSError:  # a browser has no processes
            return self._compiled.search(value) is not None
        return answer.strip() == b"True"
