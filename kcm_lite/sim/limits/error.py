"""The error for input that is valid in Kubernetes, but too large to simulate."""

from kcm_lite.sim.input.check import BadInput, Problem


class LimitError(BadInput):
    """The input exceeds a limit of the simulator. The message names the limit and the remedy.

    It is not a ``StatusError``, because a scenario records those and continues.
    """

    @classmethod
    def of(cls, message: str) -> LimitError:
        """Return an error that does not say where the input is.

        :meta private:
        """
        return cls([Problem("", message)])

    def at(self, place: str) -> LimitError:
        """Return the same error for a place in the input, such as a manifest or an option.

        :meta private:
        """
        return LimitError(Problem(place, str(problem)) for problem in self.problems)
