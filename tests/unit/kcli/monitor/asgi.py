"""Requests to the monitor's application without a network."""

import asyncio
import json
from typing import Any, NamedTuple


class Response(NamedTuple):
    status: int
    headers: dict[str, str]
    body: bytes

    @property
    def data(self) -> Any:
        return json.loads(self.body)


def get(application, path: str, form: object = None, **headers: str) -> Response:
    """Send a request; with a form, as a POST of JSON. Underscores in header names become hyphens."""
    headers = headers if form is None else {"content_type": "application/json", **headers}
    path, _, query = path.partition("?")
    all_headers = {"host": "127.0.0.1:1", **{name.replace("_", "-"): value for name, value in headers.items()}}
    scope = {
        "type": "http",
        "asgi": {"version": "3.0", "spec_version": "2.4"},
        "method": "GET" if form is None else "POST",
        "path": path,
        "raw_path": path.encode(),
        "query_string": query.encode(),
        "headers": [(name.encode(), value.encode()) for name, value in all_headers.items()],
        "scheme": "http",
        "server": ("127.0.0.1", 1),
    }
    sent: list[dict[str, Any]] = []

    async def receive() -> dict[str, Any]:
        return {"type": "http.request", "body": json.dumps(form).encode(), "more_body": False}

    async def send(message: dict[str, Any]) -> None:
        sent.append(message)

    asyncio.run(application(scope, receive, send))
    first, *rest = sent
    body = b"".join(message.get("body", b"") for message in rest)
    return Response(first["status"], {name.decode(): value.decode() for name, value in first["headers"]}, body)
