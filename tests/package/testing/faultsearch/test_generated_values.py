"""The search compares the text around generated values, and never shows those values."""

import json
import random
import string
from base64 import b64encode
from urllib.parse import quote

import pytest

from kcm_lite.testing.faultsearch.generated import Generated, Place

PASSWORD, TEXT = Place(1, "Secret/db", "data.password"), Place(1, "ConfigMap/db", "data.text")
ALPHABETS = {
    "hex": "0123456789abcdef",
    "urlsafe": string.ascii_letters + string.digits + "-_",
    "base64": string.ascii_letters + string.digits + "+/",
    "punctuation": string.ascii_letters + string.digits + string.punctuation,
}
LAYOUTS = {
    "url": lambda password, port: f"postgres://app:{password}@db.example:{port}/shop",
    "quoted": lambda password, port: f"postgres://app:{quote(password)}@db.example:{port}/shop",
    "file": lambda password, port: f"[db]\nport = {port}\npassword = {password}\nuser = app\n",
    "json": lambda password, port: json.dumps({"password": password, "port": port}),
    "twice": lambda password, port: f"first={password};port={port};second={password}",
    "header": lambda password, port: f"{port} Basic {b64encode(password.encode()).decode()}",
}


def text_of(generated, values):
    return generated.describe(values)[0][TEXT, values[TEXT][0]]


@pytest.mark.parametrize("has_source", [True, False])
@pytest.mark.parametrize("alphabet", ALPHABETS)
@pytest.mark.parametrize("layout", LAYOUTS)
def test_only_the_password_may_differ(layout, alphabet, has_source):
    def run(port, copy=None):
        password = "".join(rng.choices(ALPHABETS[alphabet], k=20))
        values = {TEXT: [LAYOUTS[layout](copy or password, port)]}
        return values | {PASSWORD: [password]} if has_source else values, password

    rng = random.Random(f"{layout} {alphabet}")
    for _ in range(10):
        (first, _), (second, _) = run(5432), run(5432)
        generated = Generated(first, second)
        expected = text_of(generated, first)
        assert text_of(generated, run(5432)[0]) == expected
        wrong, password = run(5433)
        shown = text_of(generated, wrong)
        assert shown != expected
        assert not any(password[i : i + 6] in shown for i in range(15))
        if has_source:
            shown = text_of(generated, run(5432, "0utdatedPassw0rd")[0])
            assert "<differs from Secret/db data.password after step 1>" in shown
            assert "0utdated" not in shown


@pytest.mark.parametrize(
    "values",
    [
        ["alpha,beta,gamma", "beta,alpha,gamma", "gamma,alpha,beta"],
        ["Sun 10:21:14 UTC", "Sun 10:21:19 UTC", "Sun 11:02:01 UTC"],
        ["1798366874.25", "1798366874.75", "1798366999.5"],
        ["took 12 ms", "took 7 ms", "took 1103 ms"],
        [f"-----BEGIN KEY-----\nsame/{word}\n-----END KEY-----" for word in ("one", "two")]
        + ["-----BEGIN KEY-----\nother/three\n-----END KEY-----"],
        [" ".join([word] * 3000) for word in "abc"],
    ],
)
def test_parts_that_are_equal_by_chance(values):
    first, second, third = ({TEXT: [value]} for value in values)
    generated = Generated(first, second)
    assert text_of(generated, third) == text_of(generated, first)


def test_objects_that_share_a_label_can_have_their_passwords_in_any_order():
    def run(one, other, copies=None):
        urls = [f"db://{password}@host" for password in copies or (other, one)]
        return {PASSWORD: [one, other], TEXT: urls}

    generated = Generated(run("aaaaaa", "bbbbbb"), run("dddddd", "cccccc"))
    assert text_of(generated, run("eeeeee", "ffffff")) == "db://<generated>@host"
    assert "<differs from" in text_of(generated, run("eeeeee", "ffffff", ["gggggg", "eeeeee"]))
