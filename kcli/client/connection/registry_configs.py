"""The configs for a schema registry's address and credentials. One registry's credentials never reach another."""

import re
from collections.abc import Callable, Mapping
from typing import NamedTuple

from kcli.client.connection import properties, routes
from kcli.errors import ConfigurationError

PREFIX = "schema.registry."
URL = "schema.registry.url"
CREDENTIAL_PREFIXES = (PREFIX, "basic.auth.", "bearer.auth.")
_URL = r"(?i)https?://(?:[^/]*@)?(?:\[[0-9a-fA-F:.]+\]|[\w.-]+)(?::[0-9]{1,5})?(?:/[!-~]*)?"


class RegistryIdentity(NamedTuple):
    """The URLs and cluster id that identify a schema registry.

    find_cluster_id  queries the id of the Kafka cluster that stores its schemas; returns None if it is not reported
    """

    urls: tuple[str, ...]
    find_cluster_id: Callable[[], str | None]


def parse_urls(text: str) -> tuple[str, ...]:
    """The addresses in the value of schema.registry.url. Raises ConfigurationError."""
    urls = [url.strip().rstrip("/") for url in re.split(r",(?=\s*\w+://|[^@]*$)", text) if url.strip()]
    for url in urls or [""]:
        if not re.fullmatch(_URL, url):
            advice = "Write it as http://HOST:PORT or https://HOST:PORT."
            if re.search("://.*/.*@", url):
                advice = "Write a / in the URL's password as %2F, or use basic.auth.user.info=NAME:PASSWORD."
            shown_url = without_credentials(properties.shown_address(url))
            raise ConfigurationError(f"Invalid url in {URL}: {shown_url}", advice)
    return tuple(re.sub(r"^\w+", lambda scheme: scheme[0].lower(), url) for url in urls)


def without_credentials(urls: str) -> str:
    """Remove usernames and passwords from URLs."""
    return re.sub(r"(?<=://)[^/]*@", "", urls)


def override(base: Mapping[str, str], overrides: Mapping[str, str]) -> dict[str, str]:
    """Merge two sets of configs. If `overrides` specify another registry, the credentials in `base` are dropped."""
    if URL in base and URL in overrides and instances(overrides[URL]) - instances(base[URL]):
        base = {name: value for name, value in base.items() if not name.startswith(CREDENTIAL_PREFIXES)}
    return routes.override(base, overrides)


def instances(urls: str) -> set[str]:
    """Normalize a comma-separated list of registry URLs, so that they can be compared."""
    return {url.strip().rstrip("/").lower() for url in without_credentials(urls).split(",")} - {""}
