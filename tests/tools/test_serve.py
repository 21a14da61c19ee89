"""The server for the built book."""

import mimetypes
import socket
import sys
import threading
from functools import partial
from http.server import HTTPServer
from urllib.request import ProxyHandler, build_opener

import pytest

from tools import serve


@pytest.mark.parametrize(
    ("suffix", "expected"),
    [(".js", "text/javascript"), (".mjs", "text/javascript"), (".wasm", "application/wasm")],
)
def test_a_file_has_our_mime_type_and_is_revalidated(tmp_path, monkeypatch, suffix, expected):
    mimetypes.init()
    monkeypatch.setitem(mimetypes.types_map, suffix, "text/plain")
    assert mimetypes.guess_type(f"file{suffix}")[0] == "text/plain"
    (tmp_path / f"file{suffix}").touch()
    with HTTPServer(("127.0.0.1", 0), partial(serve.Handler, directory=tmp_path)) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}/file{suffix}?v=1"
        with build_opener(ProxyHandler({})).open(url) as response:
            assert response.headers["Content-Type"] == expected
            assert response.headers["Cache-Control"] == "no-cache"


def test_a_missing_site_and_a_port_in_use_are_explained(tmp_path, monkeypatch):
    monkeypatch.setattr(serve, "SITE", tmp_path)
    with socket.create_server(("127.0.0.1", 0)) as taken:
        monkeypatch.setattr(sys, "argv", ["serve.py", str(taken.getsockname()[1])])
        with pytest.raises(SystemExit, match="not built"):
            serve.main()
        (tmp_path / "index.html").touch()
        with pytest.raises(SystemExit, match="Choose another port"):
            serve.main()
