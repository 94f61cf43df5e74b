"""Protects the monitor's pages: checks the host name, the password, and where a browser's request comes from.

A web page that the user visits can send requests to localhost, even under its own host name if that resolves to this
machine (DNS rebinding). So the Host header is checked, as are the Sec-Fetch headers that identify a request's origin.
"""

import html
import ipaddress
from collections.abc import Collection, Mapping

from starlette.datastructures import Headers, MutableHeaders, QueryParams
from starlette.responses import HTMLResponse, PlainTextResponse, Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from kcli.monitor.passwords import Passwords, TooManyPasswordChecks

LOOPBACK = frozenset({"localhost", "127.0.0.1", "[::1]"})
SECURITY_HEADERS = {
    "content-security-policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
    "x-content-type-options": "nosniff",
    "x-frame-options": "DENY",
    "referrer-policy": "no-referrer",
    "cross-origin-opener-policy": "same-origin",
    "cross-origin-resource-policy": "same-origin",
    "permissions-policy": "camera=(), geolocation=(), microphone=()",
    "cache-control": "no-store",
}
HOME = "/"  # the only path that other web pages may link to
SIGN_IN = "/api/sign-in"  # browsers send the password that it accepts to all paths of its directory


def is_loopback(host: str) -> bool:
    """Whether only this machine can connect to this address."""
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def rejection(path: str, headers: Mapping[str, str], hosts: Collection[str] | None) -> str | None:
    """Return the reason for rejecting an HTTP request, or None if it is allowed.

    hosts  the allowed host names; None: all, because a request with the right password is meant for this monitor
    """
    name = headers.get("host", "")
    host = name.rpartition(":")[0] if not name.endswith("]") and ":" in name else name
    if hosts is not None and host.lower() not in hosts:
        return "This host name is not an address of the monitor."
    if headers.get("sec-fetch-site") in ("cross-site", "same-site"):
        is_visit = headers.get("sec-fetch-mode") == "navigate" and headers.get("sec-fetch-dest") == "document"
        if path != HOME or not is_visit:
            return "Other web pages may link to the monitor, but not send requests to it."
    return None


class Guard:
    """ASGI middleware that checks each request's host, origin and password, and adds security headers.

    It stores the authenticated user in `scope["user"]`.
    """

    def __init__(self, app: ASGIApp, hosts: Collection[str] | None, passwords: Passwords | None) -> None:
        self._app, self._hosts, self._passwords = app, hosts, passwords

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        async def send_with_security_headers(message: Message) -> None:
            if message["type"] == "http.response.start":
                MutableHeaders(scope=message).update(SECURITY_HEADERS)
            await send(message)

        rejected = await self._reject(scope)
        await (rejected or self._app)(scope, receive, send_with_security_headers)

    async def _reject(self, scope: Scope) -> Response | None:
        """Return the error response for a request that is not allowed, or None if it is allowed."""
        headers = Headers(scope=scope)
        reason = rejection(scope["path"], headers, self._hosts)
        if reason:
            return PlainTextResponse(f"{reason}\n", 403)
        if self._passwords is None:
            return None
        try:
            scope["user"] = await self._passwords.user(headers.get("authorization", ""))
        except TooManyPasswordChecks:
            return PlainTextResponse("Too many passwords are being checked. Try again.\n", 429, {"retry-after": "1"})
        return None if scope["user"] else password_request(scope)


def password_request(scope: Scope) -> Response:
    """Return the 401 response that makes a browser prompt for a user name and password.

    SIGN_IN has a realm of its own, so that a browser keeps the viewer's password if the user cancels the prompt.
    """
    message = "Your name and a password are required."
    if scope["path"] != SIGN_IN:
        return PlainTextResponse(f"{message}\n", 401, _challenge("kcli monitor"))
    home = html.escape(f"{HOME}?{QueryParams(scope['query_string'])}".removesuffix("?"))
    link = f'<a href="{home}">Go back to the monitor</a>'
    page = f'<!doctype html><html lang="en"><title>kcli monitor</title><p>{message} {link}</p>\n'
    return HTMLResponse(page, 401, _challenge("kcli monitor, editors"))


def _challenge(realm: str) -> dict[str, str]:
    return {"www-authenticate": f'Basic realm="{realm}", charset="UTF-8"'}
