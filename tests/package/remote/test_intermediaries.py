"""Proxies, redirects and login pages between the transport and the API server."""

import asyncio
from contextlib import asynccontextmanager

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer
from yarl import URL

from kcm_lite.api.core import ConfigMap
from kcm_lite.api.errors import InternalError
from kcm_lite.client.kubeconfig import Access, BadKubeconfig, read_access
from kcm_lite.remote.proxy import proxy_for
from kcm_lite.remote.requests import Call
from kcm_lite.remote.transport import HttpTransport
from tests.support.mockserver import against
from tests.support.remote import config


@pytest.fixture(autouse=True)
def no_proxy_variables(monkeypatch):
    for name in ("http_proxy", "https_proxy", "no_proxy"):
        monkeypatch.delenv(name, raising=False)
        monkeypatch.delenv(name.upper(), raising=False)


@asynccontextmanager
async def mock(handler):
    app = web.Application()
    app.router.add_route("*", "/{path:.*}", handler)
    async with TestServer(app, host="127.0.0.1") as server:
        yield f"http://127.0.0.1:{server.port}"


@pytest.mark.parametrize(
    ("no_proxy", "server", "proxied"),
    [
        ("", "https://api.test", True),
        ("", "http://api.test", False),
        ("", "https://localhost:6443", False),
        ("", "https://127.0.0.2", False),
        ("", "https://[::1]", False),
        ("*", "https://api.test", False),
        ("other.test, API.test", "https://a.api.test", False),
        ("pi.test,", "https://api.test", True),
        (".api.test", "https://api.test", True),
        ("*.api.test", "https://a.api.test", False),
        ("api.test:6443", "https://api.test:6443", False),
        ("api.test:6443", "https://api.test", True),
        ("192.0.2.0/24", "https://192.0.2.7", False),
        ("192.0.2.0/30", "https://192.0.2.7", True),
        ("[2001:db8::1]:443", "https://[2001:db8::1]", False),
    ],
)
def test_the_proxy_variables_are_read_as_go_reads_them(monkeypatch, no_proxy, server, proxied):
    monkeypatch.setenv("HTTPS_PROXY", "proxy.test:3128")
    monkeypatch.setenv("no_proxy", no_proxy)
    assert proxy_for(URL(server)) == ("http://proxy.test:3128" if proxied else None)


def test_requests_go_through_the_proxy_and_its_refusal_is_an_os_error(monkeypatch):
    async def proxy(request):
        return web.json_response({"host": request.host})

    async def main():
        async with mock(proxy) as address:
            for name in ("HTTP_PROXY", "HTTPS_PROXY"):
                monkeypatch.setenv(name, address)
            call = Call("GET", "/version", {})
            async with HttpTransport(Access("http://api.test")) as transport:
                assert await transport.ask(call) == {"host": "api.test"}
            async with HttpTransport(Access("https://api.test")) as transport:
                with pytest.raises(ConnectionRefusedError, match="proxy: 40"):
                    await transport.ask(call)  # the mock does not support CONNECT

    asyncio.run(main())


@pytest.mark.parametrize("source", ["HTTP_PROXY", "proxy-url"])
def test_a_socks_proxy_is_rejected_before_anything_is_sent(monkeypatch, source):
    async def proxy(request):
        return web.json_response({})

    async def main():
        async with mock(proxy) as address:
            socks = address.replace("http://", "socks5://me:secret@")
            monkeypatch.setenv("HTTP_PROXY", socks if source == "HTTP_PROXY" else address)
            access = Access("http://api.test", proxy=socks if source == "proxy-url" else "")
            async with HttpTransport(access) as transport:
                await transport.ask(Call("GET", "/version", {}))

    with pytest.raises(OSError, match=f"^{source}: socks5 proxies are not supported") as raised:
        asyncio.run(main())
    assert "secret" not in str(raised.value)


def test_a_kubeconfig_with_a_socks_proxy_is_rejected(tmp_path):
    with pytest.raises(BadKubeconfig, match=r"proxy-url: .*SOCKS is not supported"):
        read_access(config(tmp_path, {}, {"proxy-url": "socks5://proxy.test:1080"}))


def test_a_redirect_takes_credentials_only_to_the_same_server():
    seen, addresses = [], []

    async def handler(request):
        headers = request.headers
        seen.append((request.path, headers.get("Authorization"), headers.get("Impersonate-User")))
        assert await request.read() == b"{}"
        target = {"/a": "/b", "/b": f"{addresses[0]}/c"}.get(request.path)
        if target is None:
            return web.json_response({"method": request.method})
        return web.Response(status=307, headers={"Location": target})

    async def test(client):
        async with mock(handler) as elsewhere:
            addresses.append(elsewhere)
            assert await client.transport.ask(Call("PUT", "/a", {}, b"{}")) == {"method": "PUT"}

    against(handler, test, token="t", headers=(("Impersonate-User", "me"),))
    assert seen == [("/a", "Bearer t", "me"), ("/b", "Bearer t", "me"), ("/c", None, None)]


@pytest.mark.parametrize(
    ("method", "location", "message"),
    [
        ("GET", "/a", "stopped after 10 redirects"),
        ("GET", "", "cannot follow HTTP 302"),
        ("GET", "mailto:admin", "cannot follow HTTP 302"),
        ("DELETE", "/b", "cannot follow HTTP 302"),  # as a GET, it would appear to succeed
    ],
)
def test_a_redirect_that_cannot_be_followed_is_an_error(method, location, message):
    async def handler(request):
        return web.Response(status=302, headers={"Location": location})

    async def test(client):
        with pytest.raises(InternalError, match=message):
            await client.transport.ask(Call(method, "/a", {}))

    against(handler, test)


@pytest.mark.parametrize(
    "page", ["<html>Log in</html>", "<html>\nLog in\n</html>\n", "[]\n", "{}\n"]
)
def test_a_page_with_code_200_is_an_error_that_controllers_retry(page):
    async def handler(request):
        return web.Response(text=page)

    async def test(client):
        for request in (
            client.get(ConfigMap, "default", "a"),
            client.list(ConfigMap),
            client.delete(ConfigMap, "default", "a"),
            client.watch(ConfigMap).next(),
        ):
            with pytest.raises(InternalError, match="not a Kubernetes API object"):
                await request

    against(handler, test)
