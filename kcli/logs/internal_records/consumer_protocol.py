"""Decodes the subscriptions and assignments in the records of classic groups, which coordinators store as bytes.

Source: ConsumerProtocolSubscription and ConsumerProtocolAssignment of Apache Kafka 4.4.0.
"""

import base64
from functools import cache
from typing import Any

from kcli.logs.internal_records import kafka_json
from kcli_protocol.codec import Decoder, Malformed
from kcli_protocol.consumer_protocol import PROTOCOL_TYPE, Assignment, Subscription, schema, version_of

_KINDS = {"subscription": Subscription, "assignment": Assignment}


def with_decoded_members(group: dict[str, Any]) -> dict[str, Any]:
    """Return a group metadata record's value with the subscriptions and assignments decoded.

    Unreadable ones are left unchanged.
    """
    if group.get("protocolType") != PROTOCOL_TYPE or "members" not in group:
        return group
    members = [
        {name: _decode_member_field(name, content) for name, content in member.items()} for member in group["members"]
    ]
    return group | {"members": members}


def _decode_member_field(name: str, content: Any) -> Any:
    if name not in _KINDS:
        return content
    data = base64.b64decode(content)
    try:
        return _decoder(name, version_of(data))(data, 2)[0]
    except Malformed:
        return content


@cache
def _decoder(name: str, version: int) -> Decoder:
    return kafka_json.json_reader(name, schema(_KINDS[name], version))
