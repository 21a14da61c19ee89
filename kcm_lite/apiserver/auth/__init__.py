"""Authentication and authorization of external clients.

The built-in controllers call the API server directly, so a simulation never imports this package.
"""
