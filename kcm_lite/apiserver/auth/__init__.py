"""Authentication and authorization of external clients.

The built-in controllers call the API server directly, so their requests are not checked.
"""
