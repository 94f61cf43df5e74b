"""An authorization server on the loopback: it issues signed tokens for a secret, and publishes its keys."""

import base64
import json
import ssl
import time
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from typing import Any, cast
from urllib.parse import parse_qsl

import jwt
from cryptography.hazmat.primitives.asymmetric.ec import SECP256R1, generate_private_key

CLIENT, SECRET, KEY_ID = "kcli", "a: secret", "1"


class AuthorizationServer:
    """An authorization server for tests.

    troubles  HTTP statuses of the next responses, before the server issues tokens again
    lasts     expires_in of its responses
    """

    def __init__(self) -> None:
        self.key = generate_private_key(SECP256R1())
        self.requests: list[dict[str, str]] = []
        self.url, self.lasts = "", cast(object, 3600)
        self.last_authorization = ""
        self.troubles: list[int] = []

    def token(self, **claims: Any) -> str:
        now = int(time.time_ns() // 10**9)
        claims_set = {"sub": "ann", "iat": now, "exp": now + 3600, "iss": "tests"} | claims
        return jwt.encode(claims_set, jwt.Key.load(self.key, "ES256"), headers={"kid": KEY_ID})

    def keys(self) -> bytes:
        shown = json.loads(jwt.algorithms.ECAlgorithm.to_jwk(self.key.public_key()))
        return json.dumps({"keys": [shown | {"kid": KEY_ID, "alg": "ES256", "use": "sig"}]}).encode()

    def respond(self, form: dict[str, str], basic: str) -> tuple[int, bytes]:
        self.requests.append(form)
        self.last_authorization = basic
        if self.troubles:
            return self.troubles.pop(0), b"later"
        by_secret = form["grant_type"] == "client_credentials" and "client_assertion" not in form
        if by_secret and basic != "Basic " + base64.b64encode(f"{CLIENT}:{SECRET}".encode()).decode():
            return 401, b'{"error": "invalid_client", "error_description": "wrong secret"}'
        subject = form.get("refresh_token", "ann")  # a refresh token is the name of its user
        return 200, json.dumps({"access_token": self.token(sub=subject), "expires_in": self.lasts}).encode()


@contextmanager
def authorization_server(key_store: str | None = None) -> Iterator[AuthorizationServer]:
    """Run an authorization server. With `key_store` (a PEM file), it serves HTTPS."""
    running = AuthorizationServer()

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self._respond(200, running.keys())

        def do_POST(self) -> None:
            form = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
            self._respond(*running.respond(form, self.headers.get("Authorization", "")))

        def _respond(self, status: int, body: bytes) -> None:
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *words: Any) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        if key_store is not None:
            context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
            context.load_cert_chain(key_store)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        running.url = f"{'https' if key_store else 'http'}://127.0.0.1:{server.server_port}/token"
        thread = Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield running
        finally:
            server.shutdown()
            thread.join()
