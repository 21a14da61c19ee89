"""A list's options are validated before the age of its snapshot, which depends on the uptime."""

import pytest

from kcm_lite.api import Pod
from kcm_lite.api.errors import Invalid
from kcm_lite.api.request import Request
from kcm_lite.apiserver.requests.rest import with_list_options


def test_an_exact_list_without_a_version_is_rejected_when_it_is_parsed():
    with pytest.raises(Invalid, match="unless resourceVersion"):
        with_list_options(Request(verb="list", type=Pod), {"resourceVersionMatch": "Exact"})
