"""Produce requests as a client writes them to its socket."""

from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from tests.support.server_parts.logs import records

CLIENT_ID = "producer"


def produce_frame(
    key: bytes = b"key",
    size: int = 10,
    *,
    version: int = 9,
    acks: int = 0,
    transactional_id: str | None = None,
    client_id: str = CLIENT_ID,
) -> bytes:
    """A request with one record for orders-0, whose value has `size` bytes."""
    topic = TopicProduceData("orders", partition_data=[PartitionProduceData(0, records(key=key, size=size))])
    body = api.encode_request(ApiKey.PRODUCE, version, ProduceRequest(transactional_id, acks, 1000, [topic]))
    return frames.request_frame(frames.RequestHeader(ApiKey.PRODUCE, version, 1, client_id), body)
