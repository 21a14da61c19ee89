"""The tests. README.md says what each folder is for."""

import tools  # noqa: F401  (it makes kcm_book importable, also without pytest)
