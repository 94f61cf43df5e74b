"""The paths of the REST interface, and their handlers."""

from collections.abc import Callable, Mapping
from typing import NamedTuple
from urllib.parse import parse_qs, unquote

from kcli_server.schema_registry.core import config_requests, deletions, modes, reads, registration
from kcli_server.schema_registry.core.call import Call, Decision
from kcli_server.schema_registry.core.errors import Code, RegistryError

Handler = Callable[[Call], Decision]

_CONFIG = {
    "GET": config_requests.get_config,
    "PUT": config_requests.set_config,
    "DELETE": config_requests.delete_config,
}
_MODE = {"GET": modes.get_mode, "PUT": modes.set_mode, "DELETE": modes.delete_mode}
ROUTES: Mapping[str, Mapping[str, Handler]] = {
    "": {"GET": reads.root, "POST": reads.root},
    "compatibility/subjects/{subject}/versions": {"POST": registration.check_compatibility},
    "compatibility/subjects/{subject}/versions/{version}": {"POST": registration.check_compatibility},
    "config": _CONFIG,
    "config/{subject}": _CONFIG,
    "contexts": {"GET": reads.list_contexts},
    "contexts/{context}": {"DELETE": deletions.delete_context},
    "mode": _MODE,
    "mode/{subject}": _MODE,
    "schemas": {"GET": reads.list_schemas},
    "schemas/guids/{guid}": {"GET": reads.get_by_guid},
    "schemas/guids/{guid}/ids": {"GET": reads.list_ids_of_guid},
    "schemas/ids/{id}": {"GET": reads.get_by_id},
    "schemas/ids/{id}/schema": {"GET": reads.get_text_by_id},
    "schemas/ids/{id}/subjects": {"GET": reads.list_subjects_of_id},
    "schemas/ids/{id}/versions": {"GET": reads.list_versions_of_id},
    "schemas/types": {"GET": reads.schema_types},
    "subjects": {"GET": reads.list_subjects},
    "subjects/{subject}": {"POST": registration.look_up, "DELETE": deletions.delete_subject},
    "subjects/{subject}/metadata": {"GET": reads.get_latest_with_metadata},
    "subjects/{subject}/versions": {"GET": reads.list_versions, "POST": registration.register},
    "subjects/{subject}/versions/{version}": {"GET": reads.get_version, "DELETE": deletions.delete_version},
    "subjects/{subject}/versions/{version}/referencedby": {"GET": reads.list_referring_ids},
    "subjects/{subject}/versions/{version}/schema": {"GET": reads.get_text_of_version},
    "v1/metadata/deployment": {"GET": reads.deployment},
    "v1/metadata/id": {"GET": reads.cluster_ids},
    "v1/metadata/version": {"GET": reads.server_version},
}
# An id always stands for the same schema, so these reads are correct even on a stale state.
IMMUTABLE_READS = frozenset({reads.get_by_id, reads.get_text_by_id, reads.get_by_guid})
_PATTERNS = [(pattern.split("/") if pattern else [], handlers) for pattern, handlers in ROUTES.items()]


class Route(NamedTuple):
    handler: Handler
    path: Mapping[str, str]
    query: Mapping[str, list[str]]


def find_route(method: str, target: str) -> Route:
    """The route for a method and a target, which is the path with the query. Raises RegistryError."""
    path, _, query = target.partition("?")
    segments = [unquote(segment) for segment in path.strip("/").split("/")] if path.strip("/") else []
    for pattern, handlers in _PATTERNS:
        pairs = list(zip(pattern, segments, strict=False))
        if len(pattern) == len(segments) and all(text and (part[0] == "{" or part == text) for part, text in pairs):
            handler = handlers.get("GET" if method == "HEAD" else method)
            if handler is None:
                raise RegistryError(Code.METHOD_NOT_ALLOWED, "HTTP 405 Method Not Allowed")
            variables = {part.strip("{}"): text for part, text in pairs if part[0] == "{"}
            return Route(handler, variables, parse_qs(query, keep_blank_values=True))
    raise RegistryError(Code.NO_SUCH_PATH, "HTTP 404 Not Found")
