"""Apply faults to a running cluster, and read the plans that list them."""
