"""Which context's policy applies to an address that the user has typed."""

import pytest

from kcli.client.connection import contexts, routes, target
from kcli.reassignments.runs.policy import default_throttle


@pytest.mark.parametrize(
    ("stored", "typed", "applies"),
    [
        ("kubernetes://prod/kafka", "kubernetes://prod/kafka", True),
        ("kubernetes://prod/kafka", "kubernetes://staging/kafka", False),
        ("kubernetes://prod/kafka", None, False),
        (None, "kubernetes://prod/kafka", False),
        ("socks5://prod", "socks5h://prod:1080", True),
        ("socks5://prod", "socks5://staging", False),
        ("socks5://prod", None, True),
    ],
)
def test_the_same_address_behind_another_proxy_is_another_cluster(stored, typed, applies, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    configs = {"bootstrap-server": "kafka:9092", "throttle": "1000"} | ({"proxy": stored} if stored else {})
    contexts.save(contexts.Contexts(None, {"prod": configs}))
    connection = target.connection("kafka:9092", None, route=routes.from_options(typed, ()))
    assert default_throttle(connection) == (1000 if applies else None)
