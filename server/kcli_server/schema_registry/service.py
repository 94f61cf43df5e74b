"""SchemaRegistry: serves the HTTP requests of a registry's clients.

A request first catches up with the topic, so it sees every change that any node has confirmed. Its handler then decides
on the state. If the decision has records, the response waits until they are committed.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import nullcontext

import orjson

from kcli_protocol.acls import Operation
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.broker.broker import Broker
from kcli_server.net.http_server import HttpRequest, HttpResponse, HttpServer
from kcli_server.net.node_client import Unreachable
from kcli_server.schema_registry.access import RegistryAccess
from kcli_server.schema_registry.core.call import Call, Decision, NeedsExamination
from kcli_server.schema_registry.core.errors import Code, RegistryError, schema_too_large
from kcli_server.schema_registry.core.json_fields import Malformed
from kcli_server.schema_registry.core.routes import IMMUTABLE_READS, find_route
from kcli_server.schema_registry.examiner import Examiner
from kcli_server.schema_registry.formats.examinations import Examination, Finding
from kcli_server.schema_registry.schemas_topic import TOPIC, SchemasTopic, UnusableTopic

logger = logging.getLogger(__name__)

MAX_CONNECTIONS = 256
MAX_BODY_BYTES = 4 << 20
TOPIC_TIMEOUT_S = 15  # longer than the election of a new leader takes
IMMUTABLE_READ_TIMEOUT_S = 1
FIRST_PAUSE_S = 0.01
LONGEST_PAUSE_S = 0.25
REGISTRY_JSON = "application/vnd.schemaregistry.v1+json"
# A browser sends a CORS preflight for these types, so a web page cannot post schemas to localhost.
CONTENT_TYPES = (REGISTRY_JSON, "application/vnd.schemaregistry+json", "application/json", "application/octet-stream")
TOO_LARGE = (ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.RECORD_LIST_TOO_LARGE)


class SchemaRegistry:
    """The schema registry of a node. `is_ready` says whether the broker serves clients. Raises SecurityError."""

    def __init__(self, broker: Broker, is_ready: Callable[[], bool]) -> None:
        self._cluster_id = broker.cluster_id
        self._is_ready = is_ready
        self.access = RegistryAccess(broker)
        self.server = HttpServer(self._respond, max_connections=MAX_CONNECTIONS, max_body_bytes=MAX_BODY_BYTES)
        self._topic = SchemasTopic(broker)
        self._examiner = Examiner(broker.logs.workers)
        self._writing = asyncio.Lock()  # the writes of one node do not compete
        self._following = asyncio.get_running_loop().create_task(self._topic.follow(is_ready))

    async def forget(self) -> None:
        """Discard all schemas and assigned ids, after a cluster reset has deleted the `_schemas` topic."""
        await self._topic.forget()

    def close(self) -> None:
        self._following.cancel()
        self.server.close()
        self._topic.close()

    async def _respond(self, request: HttpRequest) -> HttpResponse:
        try:
            value = await self._serve(request)
            return HttpResponse(204, REGISTRY_JSON, [], []) if value is None else json_response(request, 200, value)
        except RegistryError as error:
            return json_response(request, error.code.status, {"error_code": error.code, "message": error.message})
        except Exception:
            logger.exception("%s %s failed", request.method, request.target)
            return json_response(request, 500, {"error_code": 500, "message": "Internal Server Error"})

    async def _serve(self, request: HttpRequest) -> object:
        """Authenticate, authorize and validate a request, and run its handler. Raises RegistryError."""
        self.access.check_host(request)
        await _with_retries(self._require_ready)
        principal = await self.access.principal(request)
        route = find_route(request.method, request.target)
        self.access.require(Operation.READ, principal, request.host)
        content_type = request.headers.get("content-type", REGISTRY_JSON).partition(";")[0].strip().lower()
        if request.body and (content_type not in CONTENT_TYPES or _is_from_other_page(request)):
            raise RegistryError(Code.UNSUPPORTED_MEDIA_TYPE, "HTTP 415 Unsupported Media Type")
        findings: dict[Examination, Finding] = {}

        def known_finding(examination: Examination) -> Finding | None:
            finding = findings.get(examination) or self._examiner.cached(examination)
            if finding is not None:
                findings[examination] = finding  # the cache may drop it before the handler's next run
            return finding

        def decide() -> Decision:
            try:
                state = self._topic.state
                max_bytes = self._topic.max_batch_bytes
                return route.handler(
                    Call(
                        state,
                        self._cluster_id,
                        path=route.path,
                        query=route.query,
                        body=request.body,
                        known_finding=known_finding,
                        max_schema_bytes=max_bytes,
                    )
                )
            except Malformed as error:
                raise RegistryError(Code.BAD_REQUEST, str(error)) from error

        while True:
            try:
                decision = await (self._read_immutable if route.handler in IMMUTABLE_READS else self._read)(decide)
                if decision.records:
                    self.access.require(Operation.WRITE, principal, request.host)
                    decision = await self._write(decide)
                return decision.response
            except NeedsExamination as need:
                findings |= await self._examiner.examine(need.examinations)

    async def _require_ready(self) -> None:
        if not self._is_ready():
            raise Rejected(ErrorCode.BROKER_NOT_AVAILABLE, "This broker is starting or stopping")

    async def _read(self, decide: Callable[[], Decision]) -> Decision:
        await _with_retries(self._topic.catch_up)
        return decide()

    async def _read_immutable(self, decide: Callable[[], Decision]) -> Decision:
        """Serve a request for a schema that never changes, such as a lookup by id.

        If `_schemas` cannot be read, for example because it has no leader, this node's cached state is used.
        """
        try:
            await _with_retries(self._topic.catch_up, IMMUTABLE_READ_TIMEOUT_S)
        except RegistryError:
            try:
                return decide()
            except RegistryError:
                return await self._read(decide)
        return decide()

    async def _write(self, decide: Callable[[], Decision]) -> Decision:
        """Serve a modifying registry request: call `decide`, and append its records to `_schemas`.

        Retry until the records are written or none are needed.
        """
        unconfirmed: Decision | None = None

        async def attempt() -> Decision:
            nonlocal unconfirmed
            while True:
                await self._topic.catch_up(create=True)
                if unconfirmed is not None and self._topic.was_appended():
                    return unconfirmed
                unconfirmed = decide()
                if not unconfirmed.records:
                    return unconfirmed
                await self._topic.append(unconfirmed.records)

        return await _with_retries(attempt, lock=self._writing)


async def _with_retries[T](
    step: Callable[[], Awaitable[T]], timeout_s: float = TOPIC_TIMEOUT_S, lock: asyncio.Lock | None = None
) -> T:
    """Retry an operation on `_schemas` until it succeeds or times out, holding `lock` throughout.

    Raises RegistryError.
    """
    reason = "Its leader does not answer"
    pause_s = FIRST_PAUSE_S
    try:
        async with asyncio.timeout(timeout_s), lock or nullcontext():
            while True:
                try:
                    return await step()
                except (Rejected, Unreachable) as error:
                    if isinstance(error, Rejected) and error.code in TOO_LARGE:
                        raise schema_too_large() from error
                    reason = str(error)
                await asyncio.sleep(pause_s)
                pause_s = min(2 * pause_s, LONGEST_PAUSE_S)
    except TimeoutError as error:
        raise RegistryError(Code.TIMEOUT, f"The topic {TOPIC} is not available: {reason}") from error
    except UnusableTopic as error:
        raise RegistryError(Code.STORE_ERROR, str(error)) from error


def _is_from_other_page(request: HttpRequest) -> bool:
    """Return whether a web page sent a request without a Content-Type. Otherwise such a body is taken as JSON."""
    return "content-type" not in request.headers and "origin" in request.headers


def json_response(request: HttpRequest, status: int, value: object) -> HttpResponse:
    content = value if isinstance(value, bytes) else orjson.dumps(value)
    accepted = request.headers.get("accept", "")
    kind = next((kind for kind in CONTENT_TYPES[:3] if kind in accepted), REGISTRY_JSON)
    headers = [("Content-Length", str(len(content)))]
    if status == Code.UNAUTHORIZED:
        headers.append(("WWW-Authenticate", 'Basic realm="schema-registry"'))
    return HttpResponse(status, kind, [content], headers)
