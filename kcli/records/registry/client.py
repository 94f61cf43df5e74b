"""Blocking requests to a schema registry, each with a deadline.

Source: the API reference of Confluent's Schema Registry.
"""

import functools
import json
import re
import ssl
import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from typing import Any
from urllib.parse import quote, urlencode
from urllib.request import Request

from kcli.client.connection.registry_configs import RegistryIdentity
from kcli.errors import TunnelFailed
from kcli.records.registry import LATEST, NOT_FOUND, RegistryError, RegistryUnreachable, Schema, SchemaVersion
from kcli.records.registry.connection import USER_INFO, RegistryConnection
from kcli.records.registry.subjects import DEFAULT_CONTEXT, context_of, qualified
from kcli.system.blocking_calls import interruptible
from kcli.waits import Wait
from kcli_security import http_exchange
from kcli_security.tls import untrusted_advice

MEDIA_TYPE = "application/vnd.schemaregistry.v1+json"
MAX_RESPONSE_BYTES = 64 << 20
MAX_MESSAGE_CHARACTERS = 2_000
MAX_LISTED_VERSIONS = 200_000
ALL_CONTEXTS = ":*:"  # as a prefix of subjects
FORBIDDEN = 403
TOO_LARGE = 413
BUSY = frozenset({408, 429, 502, 503, 504})
# HTTP statuses after which the next instance is tried, and then the request is repeated, as in Confluent's client.
INSTANCE_FAILED = BUSY | {500}
RETRY_PAUSES_S = (0.2, 1.0)  # unless the registry says how long to wait
MAX_RETRY_AFTER_S = 20  # for one request in all, like retries.max.wait.ms of Confluent's client
HEADERS = {
    "Accept": f"{MEDIA_TYPE}, application/json",
    "Content-Type": MEDIA_TYPE,
    # Without this header, Confluent Cloud omits newer fields, such as a schema's GUID.
    "Confluent-Accept-Unknown-Properties": "true",
}
SUBJECT_NOT_FOUND = 40401
SCHEMA_NOT_FOUND = 40403
CONFIG_NOT_FOUND = 40408
# The read-only requests: every GET, the lookup of a schema in a subject, and the compatibility check.
READING = re.compile(r"GET .*|POST /subjects/[^/]+|POST /compatibility/.*")
_CREDENTIALS_ADVICE = f"Check {USER_INFO} or bearer.auth.* in the client properties, and the user's permissions."


class _UnknownPath(RegistryUnreachable):
    """The server has no such path: it is not a registry, or lacks this part of the API."""


class RegistryClient:
    """A client for the registry at schema.registry.url. Raises ConfigurationError if a registry config is invalid.

    All requests raise RegistryError and RegistryUnreachable. Several threads may use one client.

    approve_change  is called with the registry's identity before each modifying request, and raises to prevent it
    """

    def __init__(
        self,
        configs: Mapping[str, str],
        approve_change: Callable[[RegistryIdentity], None] = lambda identity: None,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        self._sleep = sleep
        self._connection = RegistryConnection(configs)
        self._through_proxy = ""  # for messages about the last response
        self._approve_change = approve_change
        self.url = self._connection.urls[0]  # the instance that responded last

    def schema_by_id(self, schema_id: int, subject: str = "") -> Schema:
        """Fetch the schema with this id. `subject` selects the registry context in which the id is looked up."""
        path = f"/schemas/ids/{schema_id}"
        try:
            schema, names_subject = self._read(
                lambda fields: (Schema.from_json(fields, subject), "subject" in fields), "GET", path, subject=subject
            )
        except RegistryError as error:
            if error.status != FORBIDDEN or not subject or context_of(subject) != DEFAULT_CONTEXT:
                raise
            # The user may be authorized only for subjects that exist, such as subjects named after record types.
            return self.schema_by_id(schema_id)
        if schema.references and subject and not names_subject:
            # Older registries do not say in which context they have found the id.
            with suppress(RegistryError, _UnknownPath):
                for name, _ in self._read(_subject_versions, "GET", f"{path}/versions", subject=subject)[:1]:
                    return schema._replace(context=context_of(name))
        return schema

    def schema_by_guid(self, guid: str, subject: str = "") -> Schema:
        """Fetch the schema with this GUID. `subject` selects the registry context of the schema's references."""
        schema = self._read(Schema.from_json, "GET", f"/schemas/guids/{_segment(guid)}")._replace(guid=guid)
        if schema.references:
            with suppress(RegistryError, _UnknownPath):
                return schema._replace(context=self._context_of_guid(guid, subject))
        return schema

    def ids_of_guid(self, guid: str) -> list[tuple[str, int]]:
        """Return the (context, id) pairs under which the schema with this GUID is registered."""
        path = f"/schemas/guids/{_segment(guid)}/ids"
        return self._read(
            lambda entries: sorted((str(entry["context"]), int(entry["id"])) for entry in entries), "GET", path
        )

    def version(self, subject: str, version: int | str = LATEST, *, deleted: bool = False) -> SchemaVersion:
        """Return a version of a subject. With `deleted`, soft-deleted versions are found, too."""
        path = f"/subjects/{_segment(subject)}/versions/{_segment(version)}"
        return self._read(_schema_version, "GET", path, deleted=deleted)

    def subjects(self, *, deleted: bool = False) -> list[str]:
        return self._read_pages(_texts, "/subjects", deleted=deleted)

    def versions(self, subject: str, *, deleted: bool = False) -> list[int]:
        return self._read_pages(_numbers, f"/subjects/{_segment(subject)}/versions", deleted=deleted)

    def subjects_of_id(self, schema_id: int, subject: str = "") -> list[tuple[str, int]]:
        """Return the (subject, version) pairs that use a schema id. `subject` selects the registry context."""
        path = f"/schemas/ids/{schema_id}/versions"
        return self._read_pages(_subject_versions, path, subject=subject)

    def subjects_using(self, schema_id: int | str, context: str) -> set[str]:
        places = [(context, schema_id)] if isinstance(schema_id, int) else self.ids_of_guid(schema_id)
        names = set[str]()
        for context_of_id, number in places:
            path = f"/schemas/ids/{number}/versions"
            scope = "" if context_of_id == DEFAULT_CONTEXT else qualified(context_of_id, "")
            names.update(name for name, _ in self._read_pages(_subject_versions, path, subject=scope, deleted=True))
        return names

    def schema_ids(self) -> set[int]:
        # A registry without contexts takes the wildcard for the beginning of a name.
        return self._ids_of_subjects(ALL_CONTEXTS) or self._ids_of_subjects("")

    def _ids_of_subjects(self, prefix: str) -> set[int]:
        versions = self._read_pages(_version_ids, "/schemas", MAX_LISTED_VERSIONS, subjectPrefix=prefix, deleted=True)
        return {schema_id for _, _, schema_id in versions}

    def referring_ids(self, subject: str, version: int) -> list[int]:
        """Return the ids of the schemas that reference the given version of `subject`."""
        return self._read_pages(_numbers, f"/subjects/{_segment(subject)}/versions/{version}/referencedby")

    def register(self, subject: str, schema: Schema, *, normalize: bool = False) -> int:
        """Add a version, unless the subject has this schema already. Returns the id of the schema."""
        path = f"/subjects/{_segment(subject)}/versions"
        return self._read(lambda fields: int(fields["id"]), "POST", path, schema.to_json(), normalize=normalize)

    def lookup(self, subject: str, schema: Schema, *, normalize: bool = False) -> SchemaVersion | None:
        """The version of the subject that has this schema; None if there is none."""
        path = f"/subjects/{_segment(subject)}"
        try:
            return self._read(_schema_version, "POST", path, schema.to_json(), normalize=normalize)
        except RegistryError as error:
            if error.code in (SUBJECT_NOT_FOUND, SCHEMA_NOT_FOUND):
                return None
            raise

    def incompatibilities(self, subject: str, schema: Schema, version: int | str | None = None) -> list[str]:
        """Return the reasons why the schema is incompatible with the subject; empty if it is compatible.

        version  the only version to compare with; None: all that the subject's compatibility level requires
        """
        path = f"/compatibility/subjects/{_segment(subject)}/versions"
        if version is None:
            try:
                return self._read(_incompatibilities, "POST", path, schema.to_json(), verbose=True)
            except _UnknownPath:  # Karapace's; it applies the level to a check against the latest version
                version = LATEST
        return self._read(_incompatibilities, "POST", f"{path}/{_segment(version)}", schema.to_json(), verbose=True)

    def delete_subject(self, subject: str, *, permanent: bool = False) -> list[int]:
        """Delete a subject and return its deleted versions. A permanent deletion requires a prior soft deletion."""
        return self._read(_numbers, "DELETE", f"/subjects/{_segment(subject)}", permanent=permanent)

    def delete_version(self, subject: str, version: int | str, *, permanent: bool = False) -> int:
        """Delete a version of a subject, and return its number."""
        path = f"/subjects/{_segment(subject)}/versions/{_segment(version)}"
        return self._read(int, "DELETE", path, permanent=permanent)

    def compatibility(self, subject: str | None = None) -> str:
        """The compatibility level that applies to a subject, or the registry's default if `subject` is None."""
        return self._config("config", "compatibilityLevel", subject)

    def set_compatibility(self, level: str, subject: str | None = None) -> None:
        self.request("PUT", _config_path("config", subject), {"compatibility": level})

    def reset_compatibility(self, subject: str) -> None:
        """Reset a subject to the registry's default compatibility level.

        This also removes the subject's other configs.
        """
        try:
            self.request("DELETE", _config_path("config", subject))
        except RegistryError as error:
            if error.code not in (SUBJECT_NOT_FOUND, CONFIG_NOT_FOUND):
                raise

    def mode(self, subject: str | None = None) -> str:
        """The mode that applies to a subject, such as READWRITE, or the registry's default if `subject` is None."""
        return self._config("mode", "mode", subject)

    def set_mode(self, mode: str, subject: str | None = None) -> None:
        self.request("PUT", _config_path("mode", subject), {"mode": mode})

    def approve_change(self) -> None:
        """Raise ChangeNotAllowed unless this registry may be changed."""
        self._approve_change(RegistryIdentity(self._connection.urls, self.kafka_cluster_id))

    def kafka_cluster_id(self) -> str | None:
        """Return the id of the Kafka cluster that stores the schemas, or None if the registry does not reveal it."""
        try:
            return self._read(lambda ids: str(ids["scope"]["clusters"]["kafka-cluster"]), "GET", "/v1/metadata/id")
        except RegistryError, RegistryUnreachable:
            return None

    def request(self, method: str, path: str, body: object = None, **query: str | int | bool) -> Any:
        """Send any request, and return the JSON of its response. Parameters that are False or empty are left out."""
        if not READING.fullmatch(f"{method} {path}"):
            self.approve_change()
        parameters = {
            name: "true" if value is True else value
            for name, value in query.items()
            if value is not False and value != ""
        }
        target = f"{path}?{urlencode(parameters, errors='surrogateescape')}" if parameters else path
        data = None if body is None else json.dumps(body).encode()
        response = self._exchange_with_retries(method, target, data)
        if not 200 <= response.status < 300:
            raise self._rejection(response)
        try:
            return json.loads(response.body or b"null")
        except (ValueError, RecursionError) as error:
            raise self._not_a_registry("its response is not JSON") from error

    def _context_of_guid(self, guid: str, subject: str) -> str:
        ids = self.ids_of_guid(guid)
        for context, schema_id in ids if subject and len(ids) > 1 else ():
            name = qualified(context, subject)
            if context_of(name) == context and name in dict(self.subjects_of_id(schema_id, name)):
                return context
        return ids[0][0] if ids else DEFAULT_CONTEXT

    def _read[Value](
        self, parse: Callable[[Any], Value], method: str, path: str, body: object = None, **query: str | int | bool
    ) -> Value:
        content = self.request(method, path, body, **query)
        try:
            return parse(content)
        except (KeyError, TypeError, ValueError) as error:
            raise self._not_a_registry(f"its response to {method} {path} has unexpected fields") from error

    def _read_pages[Value](
        self, parse: Callable[[Any], list[Value]], path: str, limit: int | None = None, /, **query: str | bool
    ) -> list[Value]:
        """Read a whole list. A registry that limits its responses does not say that more entries follow.

        So the list ends with the first page that has nothing new. That also suits registries that ignore `offset`.
        """
        entries: dict[Value, None] = {}
        offset = 0
        page = self._read(parse, "GET", path, None, **query)
        while any(entry not in entries for entry in page):
            entries.update(dict.fromkeys(page))
            offset += len(page)
            if limit is not None and offset > limit:
                raise RegistryUnreachable(f"The schema registry at {self.url} has too many schemas to list them")
            page = self._read(parse, "GET", path, None, **query, offset=offset)
        return list(entries)

    def _config(self, kind: str, field: str, subject: str | None) -> str:
        try:
            path = _config_path(kind, subject)
            return self._read(lambda fields: str(fields[field]), "GET", path, defaultToGlobal=subject is not None)
        except RegistryError as error:
            if subject is None or error.status != NOT_FOUND:
                raise
        return self._config(kind, field, None)

    def _exchange_with_retries(self, method: str, target: str, data: bytes | None) -> http_exchange.Response:
        own_pauses_s = list(RETRY_PAUSES_S)
        waited_s = 0
        while True:
            response = self._exchange(method, target, data)
            if response.status not in INSTANCE_FAILED:
                return response
            if response.retry_after_s:
                waited_s += response.retry_after_s
                if waited_s > MAX_RETRY_AFTER_S:
                    return response
                with Wait(f"the rate limit of the schema registry at {self.url}"):
                    self._sleep(response.retry_after_s)
            elif own_pauses_s:
                self._sleep(own_pauses_s.pop(0))
            else:
                return response

    def _exchange(self, method: str, target: str, data: bytes | None) -> http_exchange.Response:
        """Send a request to each registry instance until one works; if none does, return the last response received."""
        auth_headers = self._connection.headers()
        problems = []
        response = None
        for url in sorted(self._connection.urls, key=lambda url: url != self.url):
            request = Request(url + target, data, HEADERS, method=method)
            for name, value in auth_headers.items():
                request.add_unredirected_header(name, value)  # a redirect may lead to another host
            tls_context = self._tls_context if url.startswith("https:") else None
            try:
                with Wait(f"the schema registry at {url}"), self._connection.connector(url) as connect:
                    response = interruptible(http_exchange.send_request)(
                        request,
                        self._connection.timeout_s,
                        tls_context,
                        MAX_RESPONSE_BYTES,
                        proxy=self._connection.proxy,
                        connect=connect,
                    )
            except (http_exchange.RequestFailed, TunnelFailed) as error:
                problems.append(f"{url} cannot be reached{_describe_proxy(request)}: {error}")
            else:
                self.url = url
                self._through_proxy = _describe_proxy(request)
                if response.status not in INSTANCE_FAILED:
                    break
        if response is not None:
            return response
        problem = "; ".join(problems)
        raise RegistryUnreachable(f"The schema registry at {problem}", _connection_advice(problem))

    @functools.cached_property
    def _tls_context(self) -> ssl.SSLContext:
        return self._connection.tls_context()

    def _rejection(self, response: http_exchange.Response) -> RegistryError | RegistryUnreachable:
        status = response.status
        try:
            fields = json.loads(response.body)
            code = int(fields["error_code"])
            message = " ".join(str(fields["message"]).split())
        except KeyError, TypeError, ValueError, RecursionError:
            code = status
            message = ""
        if status in (401, FORBIDDEN):
            rejected = f"The schema registry at {self.url} denied access: {message or f'HTTP status {status}'}"
            advice = (self._connection.advice if status != FORBIDDEN else None) or _CREDENTIALS_ADVICE
            return RegistryError(status, code, rejected[:MAX_MESSAGE_CHARACTERS], advice)
        if status in BUSY:
            return RegistryUnreachable(
                f"The schema registry at {self.url} is not available{self._through_proxy}: HTTP status {status}",
                f"It asks to try again in {response.retry_after_s} s." if response.retry_after_s else None,
            )
        if status == TOO_LARGE and not message:
            rejected = f"The schema is too large for the schema registry at {self.url}: HTTP status {status}"
            advice = "Split it into schemas that reference each other, or raise the registry's limit for requests."
            return RegistryError(status, code, rejected, advice)
        if not message:
            failure = self._not_a_registry(f"HTTP status {status}")
            return _UnknownPath(failure.message, failure.advice) if status in (NOT_FOUND, 405) else failure
        return RegistryError(status, code, message[:MAX_MESSAGE_CHARACTERS])

    def _not_a_registry(self, reason: str) -> RegistryUnreachable:
        advice = "Check schema.registry.url. Apicurio serves this API under /apis/ccompat/v7."
        return RegistryUnreachable(f"{self.url} does not respond like a schema registry: {reason}", advice)


def _connection_advice(problem: str) -> str:
    """Say what to do about a failed connection. OpenSSL's message has the reason for a rejected certificate."""
    if "CERTIFICATE_VERIFY_FAILED" not in problem:
        return "Check schema.registry.url, and that the registry is running."
    if "has expired" in problem or "not yet valid" in problem:
        return "Check the dates of the registry's certificate, and this machine's clock."
    if "is not valid for" in problem:
        return "In schema.registry.url, use a host name that is in the registry's certificate."
    return untrusted_advice(
        "Set schema.registry.ssl.truststore.location to a truststore with the registry's CA certificate."
    )


def _describe_proxy(sent_request: Request) -> str:
    """Return " through the proxy HOST:PORT", or "" for a direct request. urllib makes the proxy the request's host."""
    is_direct = sent_request.host == Request(sent_request.full_url).host
    return "" if is_direct else f" through the proxy {sent_request.host}"


def _segment(name: str | int) -> str:
    """URL-encode a name as one path segment. The subjects of Protobuf imports contain slashes."""
    return quote(str(name), safe="", errors="surrogateescape")


def _config_path(kind: str, subject: str | None) -> str:
    return f"/{kind}" if subject is None else f"/{kind}/{_segment(subject)}"


def _schema_version(fields: Mapping[str, Any]) -> SchemaVersion:
    schema = Schema.from_json(fields)
    return SchemaVersion(str(fields["subject"]), int(fields["version"]), int(fields["id"]), schema, fields.get("guid"))


def _subject_versions(entries: Iterable[Mapping[str, Any]]) -> list[tuple[str, int]]:
    return [(str(entry["subject"]), int(entry["version"])) for entry in entries]


def _version_ids(entries: Iterable[Mapping[str, Any]]) -> list[tuple[str, int, int]]:
    return [(str(entry["subject"]), int(entry["version"]), int(entry["id"])) for entry in entries]


def _incompatibilities(fields: Mapping[str, Any]) -> list[str]:
    if fields["is_compatible"]:
        return []
    return _texts(fields.get("messages") or ["The registry gave no reason."])


def _texts(content: object) -> list[str]:
    if not isinstance(content, list):
        raise TypeError("not a list")
    return [str(item) for item in content]


def _numbers(content: object) -> list[int]:
    return [int(text) for text in _texts(content)]
