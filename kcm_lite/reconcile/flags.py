"""The error that a build function raises when it cannot use a flag's value."""


class InvalidFlag(ValueError):
    """A controller cannot be built, because of a flag or a file that the flag names.

    Attributes:
        flag: The flag's name, without dashes in front.
    """

    def __init__(self, message: str, flag: str) -> None:
        super().__init__(message)
        self.flag = flag
