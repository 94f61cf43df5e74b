"""DescribeClientQuotas: the client quotas that match a filter.

Source: KIP-546; the error messages are Kafka's.
"""

from collections.abc import Mapping
from enum import IntEnum

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.describe_client_quotas import (
    ComponentData,
    DescribeClientQuotasRequest,
    DescribeClientQuotasResponse,
    EntityData,
    EntryData,
    ValueData,
)
from kcli_server.metadata.image import Image
from kcli_server.quotas.quota_keys import IP, TYPES


class Match(IntEnum):
    EXACT = 0
    DEFAULT = 1
    SPECIFIED = 2  # any name, or the default


ANY = object()


def describe_client_quotas(image: Image, request: DescribeClientQuotasRequest) -> DescribeClientQuotasResponse:
    """The quotas of the entities that match the request's filter.

    Raises Rejected: INVALID_REQUEST, UNSUPPORTED_VERSION.
    """
    components = _filter_components(request)
    entries = []
    for entity, quotas in image.quotas.items():
        names = {part.entity_type: part.entity_name for part in entity}
        has_same_types = len(names) == len(components)
        if (has_same_types or not request.strict) and _matches(names, components):
            parts = [EntityData(type_, names[type_]) for type_ in TYPES if type_ in names]
            entries.append(EntryData(parts, [ValueData(*quota) for quota in sorted(quotas.items())]))
    entries.sort(key=_sort_key)
    return DescribeClientQuotasResponse(entries=entries)


def _sort_key(entry: EntryData) -> list[tuple[int, bool, str]]:
    """Return the sort key of a quota entry. Default entities sort after named entities."""
    return [(TYPES.index(part.entity_type), part.entity_name is None, part.entity_name or "") for part in entry.entity]


def _matches(names: Mapping[str, str | None], components: Mapping[str, object]) -> bool:
    return all(type_ in names and name in (ANY, names[type_]) for type_, name in components.items())


def _filter_components(request: DescribeClientQuotasRequest) -> dict[str, object]:
    """Return the quota filter by entity type: a name, None for the default entity, or ANY. Raises Rejected."""
    components: dict[str, object] = {}
    for component in request.components:
        type_ = component.entity_type
        if not type_:
            raise Rejected(ErrorCode.INVALID_REQUEST, "Invalid empty entity type.")
        if type_ in components:
            message = f"Entity type {type_} cannot appear more than once in the filter."
            raise Rejected(ErrorCode.INVALID_REQUEST, message)
        if type_ not in TYPES:
            raise Rejected(ErrorCode.UNSUPPORTED_VERSION, f"Unsupported entity type {type_}")
        components[type_] = _component_name(component)
    if IP in components and len(components) > 1:
        raise Rejected(
            ErrorCode.INVALID_REQUEST,
            "Invalid entity filter component combination. IP filter component should not be used with user or clientId "
            "filter component.",
        )
    return components


def _component_name(component: ComponentData) -> object:
    """The name that a part of the filter matches; None for the default entity, or ANY. Raises Rejected."""
    if component.match_type not in tuple(Match):
        raise Rejected(ErrorCode.INVALID_REQUEST, f"Unknown match type {component.match_type}")
    match_type = Match(component.match_type)
    if (component.match is None) == (match_type is Match.EXACT):
        problem = "but set match string to null." if component.match is None else "but also specified a match string."
        raise Rejected(ErrorCode.INVALID_REQUEST, f"Request specified MATCH_TYPE_{match_type.name}, {problem}")
    return ANY if match_type is Match.SPECIFIED else component.match
