"""Interrupt a reader's runaway code, and find its line. The rules and the exercises share this."""
