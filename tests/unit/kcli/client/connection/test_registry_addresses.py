"""Schema registries with invalid URLs."""

import pytest

from kcli.client.connection.registry_addresses import address_of, is_same_instance
from kcli.errors import ConfigurationError


@pytest.mark.parametrize("url", ["http://localhost:port", "http://empty..label"])
def test_an_invalid_url_matches_only_itself(url: str) -> None:
    assert is_same_instance(url, url)
    assert not is_same_instance(url, "http://127.0.0.1")


def test_an_invalid_port_is_reported() -> None:
    with pytest.raises(ConfigurationError, match="Invalid URL of the schema registry: http://localhost:99999"):
        address_of("http://localhost:99999")
