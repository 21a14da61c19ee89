"""Details of HTTP: content types and proxies."""
