"""Interrupt a reader's runaway code, and find its line. Checks and Jupyter's cells share this."""
