"""The parts of the HTTP client: discovery, the metrics APIs, proxies and content types."""
