"""Field errors, and the checks that apply to all kinds, with upstream's messages."""
