"""AlterClientQuotas.

All changes of an entity are made, or none; entities succeed or fail independently. The error messages are Kafka's.

Source: KIP-546, KIP-612 (addresses).
"""

from collections.abc import Iterator, Mapping
from math import isfinite

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.alter_client_quotas import (
    AlterClientQuotasRequest,
    AlterClientQuotasResponse,
    EntityData,
    OpData,
    RequestEntryData,
    ResponseEntryData,
)
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import ClientQuotaRecord, QuotaEntity
from kcli_server.model.connection_overrides import address
from kcli_server.quotas.quota_keys import IP, OF_ADDRESSES, OF_CLIENTS, TYPES

FRACTION_TOLERANCE = 1e-6

Entity = tuple[QuotaEntity, ...]
QuotaTypes = Mapping[str, tuple[str, int] | None]  # as in quota_keys.py


def alter_client_quotas(image: Image, request: AlterClientQuotasRequest) -> ControllerResult[AlterClientQuotasResponse]:
    """Handle AlterClientQuotas. Error of individual entities: INVALID_REQUEST."""
    records: list[ClientQuotaRecord] = []
    results: dict[Entity, tuple[int, str | None]] = {}
    for entry in request.entries:
        entity = quota_entity(entry)
        try:
            if entity in results or len({op.key for op in entry.ops}) < len(entry.ops):
                raise _invalid_request(f"Ignoring duplicate entity {_to_java_text(entity)}")
            records += _quota_records(image, entity, entry)
        except Rejected as error:
            results[entity] = error.code, error.message
        else:
            results[entity] = ErrorCode.NONE, None
    entries = [
        ResponseEntryData(code, message, [EntityData(part.entity_type, part.entity_name) for part in entity])
        for entity, (code, message) in results.items()
    ]
    return ControllerResult(() if request.validate_only else tuple(records), AlterClientQuotasResponse(entries=entries))


def quota_entity(entry: RequestEntryData) -> Entity:
    """The parts of an entity in Kafka's order. If a type is given twice, the last one is used."""
    names = {part.entity_type: part.entity_name for part in entry.entity}
    order = {type_: index for index, type_ in enumerate(TYPES)}
    return tuple(QuotaEntity(type_, names[type_]) for type_ in sorted(names, key=lambda type_: order.get(type_, -1)))


def _to_java_text(entity: Entity) -> str:
    parts = (f"{part.entity_type}={'null' if part.entity_name is None else part.entity_name}" for part in entity)
    return f"ClientQuotaEntity(entries={{{', '.join(parts)}}})"


def _quota_records(image: Image, entity: Entity, entry: RequestEntryData) -> Iterator[ClientQuotaRecord]:
    """Yield the ClientQuotaRecords that apply one AlterClientQuotas entry.

    Raises Rejected before yielding anything if the entry is invalid.
    """
    quota_types = _quota_types(entity)
    current = image.quotas.get(frozenset(entity), {})
    for op in entry.ops:
        if not op.remove:
            _check_value(quota_types, op)
    for op in entry.ops:
        if op.remove and op.key in current:
            yield ClientQuotaRecord(entity, op.key, remove=True)
        elif not op.remove and current.get(op.key) != op.value:
            yield ClientQuotaRecord(entity, op.key, op.value)


def _quota_types(entity: Entity) -> QuotaTypes:
    """The quotas that an entity can have. Raises Rejected: the entity is invalid."""
    if not entity:
        raise _invalid_request("Invalid empty client quota entity")
    for part in entity:
        if part.entity_type not in TYPES:
            raise _invalid_request(f"Unhandled client quota entity type: {part.entity_type}")
        if part.entity_name == "":
            raise _invalid_request(f"Empty {part.entity_type} not supported")
    addresses = [part.entity_name for part in entity if part.entity_type == IP]
    if not addresses:
        return OF_CLIENTS
    if len(entity) > 1:
        message = "Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId"
        raise _invalid_request(message)
    if addresses[0] is not None and address(addresses[0]) is None:
        raise _invalid_request(f"{addresses[0]} is not a valid IP or resolvable host.")
    return OF_ADDRESSES


def _check_value(quota_types: QuotaTypes, op: OpData) -> None:
    """Check that a quota is known, and that its value is a positive number of its type. Raises Rejected."""
    if op.key not in quota_types:
        raise _invalid_request(f"Invalid configuration key {op.key}")
    if not isfinite(op.value):
        raise _invalid_request(f"Quota {op.key} must be a finite number")
    if op.value <= 0:
        raise _invalid_request(f"Quota {op.key} must be greater than 0")
    whole_number = quota_types[op.key]
    if whole_number is None:
        return
    java_type, max_value = whole_number
    if op.value > max_value:
        article = "an" if java_type == "INT" else "a"
        raise _invalid_request(f"Proposed value for {op.key} is too large for {article} {java_type}.")
    if op.value % 1 > FRACTION_TOLERANCE:
        raise _invalid_request(f"{op.key} cannot be a fractional value.")


def _invalid_request(message: str) -> Rejected:
    return Rejected(ErrorCode.INVALID_REQUEST, message)
