"""Expands incremental Fetch and ShareFetch requests, which apply to all partitions of their session."""

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace
from typing import Any
from uuid import UUID

from kcli_protocol.errors import Rejected
from kcli_protocol.messages import fetch, share_fetch
from kcli_server.broker.broker import Broker


def add_to_request(broker: Broker, request: Any) -> Any:
    """Return the request with an entry for each partition of its fetch session, except the partitions it forgets."""
    if isinstance(request, fetch.FetchRequest) and request.session_epoch > 0:
        return _full_fetch(broker, request)
    if isinstance(request, share_fetch.ShareFetchRequest) and request.share_session_epoch > 0:
        return _full_share_fetch(broker, request)
    return request


def _full_fetch(broker: Broker, request: fetch.FetchRequest) -> fetch.FetchRequest:
    topics: dict[tuple[str, UUID], dict[int, fetch.FetchPartition]] = {}
    session = broker.fetch_sessions.find(request.session_id)
    for partition in () if session is None else session.partitions.values():
        topics.setdefault((partition.topic, partition.topic_id), {})[partition.want.partition] = partition.want
    for topic in request.topics:
        topics.setdefault((topic.topic, topic.topic_id), {}).update(
            {partition.partition: partition for partition in topic.partitions}
        )
    for forgotten in request.forgotten_topics_data:
        _forget(topics.get((forgotten.topic, forgotten.topic_id), {}), forgotten.partitions)
    return replace(
        request,
        topics=[fetch.FetchTopic(*key, [*partitions.values()]) for key, partitions in topics.items() if partitions],
    )


def _full_share_fetch(broker: Broker, request: share_fetch.ShareFetchRequest) -> share_fetch.ShareFetchRequest:
    topics: dict[UUID, dict[int, share_fetch.FetchPartition]] = {}
    # The handler reports a session that does not exist.
    with suppress(Rejected):
        session = broker.share_partitions.sessions.require_session(request.group_id or "", request.member_id or "")
        for topic_id, index in session.partitions:
            topics.setdefault(topic_id, {})[index] = share_fetch.FetchPartition(index)
    for topic in request.topics:
        topics.setdefault(topic.topic_id, {}).update(
            {partition.partition_index: partition for partition in topic.partitions}
        )
    for forgotten in request.forgotten_topics_data:
        _forget(topics.get(forgotten.topic_id, {}), forgotten.partitions)
    return replace(
        request,
        topics=[
            share_fetch.FetchTopic(topic_id, [*partitions.values()])
            for topic_id, partitions in topics.items()
            if partitions
        ],
    )


def _forget(by_index: dict[int, Any], partitions: Iterable[int]) -> None:
    for index in partitions:
        by_index.pop(index, None)
