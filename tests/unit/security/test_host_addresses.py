"""The order in which the addresses of a host are tried."""

import socket

import pytest

from kcli_security import host_addresses


@pytest.mark.parametrize(
    ("platform", "listed", "tried"),
    [
        ("win32", "::1 127.0.0.1", "127.0.0.1 ::1"),
        ("win32", "::1", "::1"),
        ("win32", "2001:db8::1 192.0.2.1", "2001:db8::1 192.0.2.1"),
        ("linux", "::1 127.0.0.1", "::1 127.0.0.1"),
        ("darwin", "::1 127.0.0.1", "::1 127.0.0.1"),
    ],
)
def test_only_windows_tries_the_ipv6_loopback_last(monkeypatch, platform, listed, tried):
    addresses = [(socket.AF_UNSPEC, socket.SOCK_STREAM, 0, "", (address, 9092)) for address in listed.split()]
    monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: addresses)
    assert [address for *_, (address, _) in host_addresses.resolve("broker", 9092, platform)] == tried.split()
