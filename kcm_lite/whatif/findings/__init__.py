"""Find what went wrong in a finished run, such as an outage or lost data. Start with `checks`."""
