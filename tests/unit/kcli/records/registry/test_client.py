"""Requests to a schema registry: authentication, failover to other instances, and responses from other servers."""

import base64
import json
import socket
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from threading import Thread

import pytest

from kcli.errors import ConfigurationError, Failure
from kcli.records.registry import RegistryError, RegistryUnreachable, Schema
from kcli.records.registry.client import MAX_LISTED_VERSIONS, RegistryClient
from kcli.records.registry.connection import RegistryConnection
from kcli.records.registry.references import referenced_schemas

URL = "schema.registry.url"
STRING = (200, {"schema": '"string"'})


@contextmanager
def serving(*responses):
    """Run an HTTP server that returns these (status, body, *headers) in turn. Yields its URL and its requests.

    A response can also be a function of the request's headers.
    """
    requests, remaining = [], list(responses)

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            requests.append((self.path, self.headers.get("Authorization")))
            response = remaining.pop(0)
            status, body, *headers = response(self.headers) if callable(response) else response
            self.send_response_only(status)
            for header in headers:
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(body if isinstance(body, bytes) else json.dumps(body).encode())

        def log_message(self, *words):
            pass

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        thread = Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield f"http://127.0.0.1:{server.server_port}", requests
        finally:
            server.shutdown()
            thread.join()


def basic(user_info):
    return f"Basic {base64.b64encode(user_info.encode()).decode()}"


@pytest.mark.parametrize(
    ("configs", "authorization"),
    [
        ({"sasl.jaas.config": 'M required username="broker" password="p";'}, None),
        ({URL: "https://ann:p%40ss@registry"}, basic("ann:p@ss")),
        ({"basic.auth.user.info": "ann:a"}, basic("ann:a")),
        ({"basic.auth.credentials.source": "USER_INFO", "schema.registry.basic.auth.user.info": "b:b"}, basic("b:b")),
        (
            {
                "basic.auth.credentials.source": "SASL_INHERIT",
                "sasl.jaas.config": 'M required username="c" password="d";',
            },
            basic("c:d"),
        ),
        ({"bearer.auth.credentials.source": "STATIC_TOKEN", "bearer.auth.token": "t"}, "Bearer t"),
    ],
)
def test_authorization_header_is_built_from_confluent_client_configs(configs, authorization):
    credentials = RegistryConnection({URL: "https://registry/"} | configs)
    assert (credentials.urls, credentials.headers().get("Authorization")) == (("https://registry",), authorization)


@pytest.mark.parametrize(
    ("configs", "message"),
    [
        ({URL: "registry:8081"}, "Invalid url in schema.registry.url: registry:8081"),
        ({URL: "ftp://ann:secret@registry"}, "Invalid url in schema.registry.url: ftp://registry"),
        (
            {"basic.auth.credentials.source": "USER_INFO"},
            "Schema registry authentication requires basic.auth.user.info",
        ),
        ({"bearer.auth.credentials.source": "CUSTOM"}, "bearer.auth.credentials.source=CUSTOM is not supported"),
        ({"schema.registry.proxy.host": "proxy"}, "schema.registry.proxy.host needs a port"),
    ],
)
def test_invalid_registry_client_configs_are_rejected(configs, message):
    with pytest.raises(ConfigurationError) as error:
        RegistryConnection({URL: "http://registry"} | configs)
    assert error.value.message == message


def test_credentials_are_not_forwarded_on_a_redirect():
    with serving(STRING) as (other, redirected), serving((307, b"", ("Location", f"{other}/x"))) as (url, requests):
        assert RegistryClient({URL: url, "basic.auth.user.info": "a:b"}).schema_by_id(1) == Schema("AVRO", '"string"')
    assert (requests, redirected) == ([("/schemas/ids/1", basic("a:b"))], [("/x", None)])


@pytest.mark.parametrize(
    ("status", "password", "advice"),
    [(401, '"a"b"', "JAAS entry"), (401, '"ab"', "basic.auth.user.info"), (403, '"a"b"', "permissions")],
)
def test_a_failed_login_points_to_an_inherited_entry_that_java_rejects(status, password, advice):
    entry = f"M required username=ann password={password};"
    configs = {"basic.auth.credentials.source": "SASL_INHERIT", "sasl.jaas.config": entry}
    with serving((status, b"")) as (url, _), pytest.raises(RegistryError) as error:
        RegistryClient({URL: url, **configs}).schema_by_id(1)
    assert advice in error.value.advice


def test_next_registry_instance_is_tried_if_one_is_down():
    with socket.socket() as silent, serving((404, {"error_code": 40401, "message": "No subject"})) as (url, requests):
        silent.bind(("127.0.0.1", 0))
        client = RegistryClient({URL: f"http://127.0.0.1:{silent.getsockname()[1]}, {url}"})
        with pytest.raises(RegistryError, match="No subject") as error:
            client.version("shop/order.proto", 2, deleted=True)
    assert (error.value.code, client.url) == (40401, url)
    assert requests == [("/subjects/shop%2Forder.proto/versions/2?deleted=true", None)]


@pytest.mark.parametrize("status", [408, 429, 500, 502, 503, 504])
def test_next_registry_instance_is_tried_after_a_retriable_http_status(status):
    with serving((status, b"")) as (failing, _), serving(STRING, STRING) as (url, _):
        client = RegistryClient({URL: f"{failing},{url}"})
        assert [client.schema_by_id(1).text, client.schema_by_id(2).text] == ['"string"'] * 2


def busy(seconds):
    return 429, {"error_code": 42901, "message": "Too many requests"}, ("Retry-After", str(seconds))


@pytest.mark.parametrize(
    ("responses", "pauses_s"),
    [
        ([busy(5)] * 4, [5, 5, 5, 5]),
        ([(503, b""), busy(1), (500, b"")], [0.2, 1, 1.0]),
        ([busy(0), busy("soon")], [0.2, 1.0]),
    ],
)
def test_a_request_waits_as_long_as_a_busy_registry_asks(responses, pauses_s):
    slept_s = []
    with serving(*responses, STRING) as (url, _):
        assert RegistryClient({URL: url}, sleep=slept_s.append).schema_by_id(1).text == '"string"'
    assert slept_s == pauses_s


def test_a_busy_registry_may_name_a_date():
    slept_s = []
    response = (*busy("Sat, 31 Jan 2026 12:00:15 GMT"), ("Date", "Sat, 31 Jan 2026 12:00:00 GMT"))
    with serving(response, STRING) as (url, _):
        RegistryClient({URL: url}, sleep=slept_s.append).schema_by_id(1)
    assert slept_s == [15]


def test_a_request_waits_at_most_20_seconds_in_all():
    slept_s = []
    with serving(busy(15), busy(6)) as (url, _), pytest.raises(RegistryUnreachable, match="HTTP status 429") as error:
        RegistryClient({URL: url}, sleep=slept_s.append).schema_by_id(1)
    assert (slept_s, error.value.advice) == ([15], "It asks to try again in 6 s.")


def test_all_pages_of_a_list_are_read():
    with serving((200, ["a", "b"]), (200, ["b", "c"]), (200, ["d"]), (200, [])) as (url, requests):
        assert RegistryClient({URL: url}).subjects(deleted=True) == ["a", "b", "c", "d"]
    assert [path.removeprefix("/subjects?deleted=true") for path, _ in requests] == [
        "",
        "&offset=2",
        "&offset=4",
        "&offset=5",
    ]


def test_a_list_ends_if_the_registry_ignores_the_offset():
    with serving((200, [1, 2]), (200, [1, 2])) as (url, _):
        assert RegistryClient({URL: url}).versions("orders-value") == [1, 2]


def test_confluent_cloud_is_asked_for_the_guid():
    with serving(cloud_schema) as (url, _):
        assert RegistryClient({URL: url}).version("orders-value").guid == "8cbd2ba0"


def cloud_schema(headers):
    """Confluent Cloud omits its newer fields for clients that might reject them."""
    newer = {"guid": "8cbd2ba0"} if headers["Confluent-Accept-Unknown-Properties"] == "true" else {}
    return 200, {"subject": "orders-value", "version": 1, "id": 1, "schema": '"string"', **newer}


def test_an_unavailable_registry_is_reported_with_the_proxy_of_the_environment(monkeypatch):
    monkeypatch.setattr("kcli.records.registry.client.RETRY_PAUSES_S", ())
    with serving((503, b"")) as (url, _), serving((503, b"")) as (proxy, _):
        address = proxy.removeprefix("http://")
        monkeypatch.setenv("http_proxy", f"http://ann:secret@{address}")
        for exceptions, route in (("", f" through the proxy {address}"), ("127.0.0.1", "")):
            monkeypatch.setenv("no_proxy", exceptions)
            with pytest.raises(Failure, match=f"at {url} is not available{route}: HTTP status 503"):
                RegistryClient({URL: url}).subjects()


def test_registry_requests_go_through_the_configured_proxy():
    with serving() as (url, direct), serving(STRING) as (proxy, requests):
        configs = {"schema.registry.proxy.host": "127.0.0.1", "schema.registry.proxy.port": proxy.rpartition(":")[2]}
        assert RegistryClient({URL: url} | configs).schema_by_id(1).text == '"string"'
    assert (requests, direct) == ([(f"{url}/schemas/ids/1", None)], [])


@pytest.mark.parametrize("names_subject", [True, False])
def test_an_id_and_its_references_are_looked_up_in_the_context_of_the_subject(names_subject):
    payment = {"schema": '"Address"', "references": [{"name": "Address", "subject": "address", "version": 1}]}
    place = {"subject": ":.eu:pay-value", "version": 1}
    address = {"subject": ":.eu:address", "version": 1, "id": 1, "schema": '"string"'}
    responses = [(200, payment | place)] if names_subject else [(200, payment), (200, [place])]
    with serving(*responses, (200, address)) as (url, requests):
        client = RegistryClient({URL: url})
        assert referenced_schemas(client, client.schema_by_id(2, "pay-value"))["Address"].context == ".eu"
    assert requests[0][0] == "/schemas/ids/2?subject=pay-value"
    assert requests[-1][0] == "/subjects/%3A.eu%3Aaddress/versions/1?deleted=true"


def test_registry_schema_keeps_metadata_and_rule_set_in_a_json_round_trip():
    fields = {"schema": '"string"', "metadata": {"properties": {"owner": "ann"}}, "ruleSet": {"domainRules": []}}
    schema = Schema.from_json(fields | {"guid": "a-guid"})
    assert (schema.to_json(), schema.guid) == (fields, "a-guid")


@pytest.mark.parametrize("response", [(200, b"<html>"), (200, {"other": 1}), (404, b"Not found")])
def test_server_that_is_not_a_schema_registry_is_recognized(response):
    with (
        serving(response) as (url, _),
        pytest.raises(RegistryUnreachable, match="not respond like a schema registry"),
    ):
        RegistryClient({URL: url}).schema_by_id(1)


def test_status_413_means_that_the_schema_is_too_large():
    with serving((413, b"")) as (url, _), pytest.raises(RegistryError, match="The schema is too large"):
        RegistryClient({URL: url}).request("GET", "/subjects")


def test_request_to_a_silent_registry_times_out():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        client = RegistryClient({URL: f"http://127.0.0.1:{silent.getsockname()[1]}", "http.read.timeout.ms": "20"})
        with pytest.raises(RegistryUnreachable, match=r"no complete response within 0\.02 s"):
            client.subjects()


def page(*ids):
    return 200, [{"subject": f"s{number}", "version": 1, "id": number} for number in ids]


@pytest.mark.parametrize(
    ("responses", "last_query"),
    [
        ([page(1, 2), page(7), page()], "subjectPrefix=%3A%2A%3A&deleted=true&offset=3"),
        ([page(1, 2, 7), page(1, 2, 7)], "subjectPrefix=%3A%2A%3A&deleted=true&offset=3"),
        ([page(), page(1, 2, 7), page()], "deleted=true&offset=3"),
    ],
    ids=["pages", "the offset is ignored", "no contexts"],
)
def test_the_list_of_ids_is_complete(responses, last_query):
    with serving(*responses) as (url, requests):
        assert RegistryClient({URL: url}).schema_ids() == {1, 2, 7}
    assert requests[-1][0] == f"/schemas?{last_query}"


def test_a_list_of_ids_has_a_limit():
    with serving(page(*range(MAX_LISTED_VERSIONS + 1))) as (url, _), pytest.raises(Failure, match="too many schemas"):
        RegistryClient({URL: url}).schema_ids()
