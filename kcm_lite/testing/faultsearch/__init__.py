"""Search for an operator's bugs by repeating a workload with one fault at a time."""
