"""What all reports share: reading the history of a run, and wording."""
