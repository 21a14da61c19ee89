"""`plot` and `to_pandas` for one workload. They need only writes, so any manager will do."""
