"""The HTTP API: routes, authentication, and the encodings of requests and responses."""
