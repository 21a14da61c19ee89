"""A server on loopback that answers every path with a Go file that we wrote."""

import http.server
import threading
from contextlib import contextmanager

MARKUP = "</script><img src=x onerror=alert(1)>"
SOURCE = f"""/*
Copyright 2026 The <b>Harbor</b> Authors.
*/
package harbor

func (h *Harbor) manageReplicas() {{ sink() }}

// manageReplicas counts the ships.
func (c *ReplicaSetController) manageReplicas(ships int) string {{
\treturn "{MARKUP}"
}}

func slowStartBatch() {{ launch() }}

func (e *ControllerExpectations) ExpectCreations() {{ lookOut() }}

func (r RealPodControl) PatchPod() {{ repaint() }}
"""


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests.append(self.path)
        self.server.responding.wait()
        if self.server.status is None:
            return
        try:
            self.send_response(self.server.status)
            self.send_header("Access-Control-Allow-Origin", "*")
            self.send_header("Cache-Control", "no-store")
            self.end_headers()
            self.wfile.write(self.server.source.encode())
        except ConnectionError:
            pass  # the browser has timed out

    def log_message(self, *args):
        pass


@contextmanager
def go_server():
    """Clear ``responding`` to delay responses. A ``status`` of None drops the connection."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.url = f"http://127.0.0.1:{server.server_port}/"
        server.requests = []
        server.status = 200
        server.source = SOURCE
        server.responding = threading.Event()
        server.responding.set()
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        try:
            yield server
        finally:
            server.responding.set()
            server.shutdown()
