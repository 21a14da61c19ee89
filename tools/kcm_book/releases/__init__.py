"""What ``tools/release.py`` records, and how the checks and the tests read it."""
