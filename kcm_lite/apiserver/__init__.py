"""The in-memory API server: storage, verbs, admission, deletion and watches.

Clients connect through a transport. Only the simulator and tests create a server directly.
"""
