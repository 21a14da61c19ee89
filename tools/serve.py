"""Serve the built book on this machine."""

import argparse
import sys
from contextlib import suppress
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

SITE = Path(__file__).parents[1] / "_build/html"
TYPES = {
    ".css": "text/css",
    ".html": "text/html",
    ".js": "text/javascript",
    ".mjs": "text/javascript",
    ".svg": "image/svg+xml",
    ".wasm": "application/wasm",
}
"""Browsers insist on these MIME types, but the Windows registry can have others."""


class Handler(SimpleHTTPRequestHandler):
    """Prefers `TYPES` to the system's MIME types."""

    extensions_map = TYPES

    def end_headers(self) -> None:
        """Make the browser ask whether a file has changed, because the book can be built again."""
        self.send_header("Cache-Control", "no-cache")
        super().end_headers()


def main() -> None:
    """Serve until Ctrl-C."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("port", type=int, nargs="?", default=8000, help="default: 8000")
    port = parser.parse_args().port
    if not (SITE / "index.html").exists():
        sys.exit("The book is not built. Run: jupyter-book build .")
    try:
        server = ThreadingHTTPServer(("127.0.0.1", port), partial(Handler, directory=str(SITE)))
    except (OSError, OverflowError) as error:
        sys.exit(f"Cannot listen on port {port} ({error}). Choose another port.")
    with server, suppress(KeyboardInterrupt):
        print(f"Serving on http://127.0.0.1:{server.server_port}/ (stop with Ctrl-C)", flush=True)
        server.serve_forever()


if __name__ == "__main__":
    main()
