"""The settings that name a schema registry and log in there. The login of one registry never reaches another."""

import re
from collections.abc import Callable, Mapping
from typing import NamedTuple

from kcli.errors import Setup

PREFIX = "schema.registry."
URL = "schema.registry.url"
LOGIN = (PREFIX, "basic.auth.", "bearer.auth.")
_URL = r"(?i)https?://(?:[^/]*@)?(?:\[[0-9a-fA-F:.]+\]|[\w.-]+)(?::[0-9]{1,5})?(?:/[!-~]*)?"


class RegistryIdentity(NamedTuple):
    """What tells one registry from another.

    find_cluster_id  asks it for the id of the Kafka cluster that stores its schemas; None: it does not say
    """

    urls: tuple[str, ...]
    find_cluster_id: Callable[[], str | None]


def parse_urls(text: str) -> tuple[str, ...]:
    """The addresses in the value of schema.registry.url. Raises Setup."""
    urls = [url.strip().rstrip("/") for url in re.split(r",(?=\s*\w+://|[^@]*$)", text) if url.strip()]
    for url in urls or [""]:
        if not re.fullmatch(_URL, url):
            advice = "Write it as http://HOST:PORT or https://HOST:PORT."
            raise Setup(f"Invalid url in {URL}: {without_login(url)}", advice)
    return tuple(re.sub(r"^\w+", lambda scheme: scheme[0].lower(), url) for url in urls)


def without_login(urls: str) -> str:
    """Addresses without the names and passwords that they may contain."""
    return re.sub(r"(?<=://)[^/]*@", "", urls)


def override(base: Mapping[str, str], overrides: Mapping[str, str]) -> dict[str, str]:
    """Both sets of settings. If the overrides name another registry, the login in `base` is left out."""
    if URL in base and URL in overrides and instances(overrides[URL]) - instances(base[URL]):
        base = {name: value for name, value in base.items() if not name.startswith(LOGIN)}
    return {**base, **overrides}


def instances(urls: str) -> set[str]:
    """The addresses in a list, in a form in which they can be compared."""
    return {url.strip().rstrip("/").lower() for url in without_login(urls).split(",")} - {""}
