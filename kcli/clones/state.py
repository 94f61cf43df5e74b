"""clone.json: where a clone comes from and what it consists of (schemas/clone.schema.json).

A partition's copy progress is not stored here: that is its log end offset. Nor are credentials, only the name of the
context or the path of the file that has them.
"""

import json
import os

from kcli.clones.plan import Clone, ClonedPartition, ClonedTopic, Origin
from kcli.cluster.atomic_files import writing
from kcli.cluster.local_cluster import CLONE_STATE, LocalCluster
from kcli.errors import Failure
from kcli.files import atomic_writes, documents
from kcli.records.ranges.offset_range import Bounds

VERSION = 1


def load(cluster: LocalCluster) -> Clone | None:
    """Read a cluster's clone.json. Return None if the cluster is not a clone. Raises Failure."""
    path = os.path.join(cluster.path, CLONE_STATE)
    if not os.path.exists(path):
        return None
    data = documents.load(path, "clone", is_exempt=_is_newer)
    if _is_newer(data):
        raise Failure(
            f"{path} has version {data['version']}: it was written by a newer kcli.", "Use that version of kcli."
        )
    source = data["source"]
    topics = {
        name: ClonedTopic(
            topic["id"],
            topic["sourceId"],
            topic["firstLocalEpoch"],
            tuple(ClonedPartition(*offsets) for offsets in topic["partitions"]),
            Bounds(since_ms=topic["since"], last=topic["last"], from_offset=topic.get("fromOffset")),
        )
        for name, topic in data["topics"].items()
    }
    return Clone(
        origin=Origin(
            source["context"],
            source["bootstrapServer"],
            source["commandConfig"],
            source.get("proxy"),
            tuple(source.get("connectTo", ())),
        ),
        cluster_id=source["clusterId"],
        isolation_level=data["isolationLevel"],
        topics=topics,
        groups=tuple(data["groups"]),
        has_schemas=data["schemas"],
    )


def _is_newer(data: object) -> bool:
    return isinstance(data, dict) and isinstance(version := data.get("version"), int) and version > VERSION


def save(cluster: LocalCluster, clone: Clone) -> None:
    """Write the state of a clone into its cluster's directory. Raises Failure."""
    route = {"proxy": clone.origin.proxy, "connectTo": clone.origin.connect_to}
    data = {
        "version": VERSION,
        "source": {
            "context": clone.origin.context,
            "bootstrapServer": clone.origin.bootstrap,
            "commandConfig": clone.origin.config,
            "clusterId": clone.cluster_id,
            **{name: value for name, value in route.items() if value},
        },
        "isolationLevel": clone.isolation_level,
        "groups": clone.groups,
        "schemas": clone.has_schemas,
        "topics": {
            name: {
                "id": topic.id,
                "sourceId": topic.source_id,
                "firstLocalEpoch": topic.first_local_epoch,
                "since": topic.bounds.since_ms,
                "fromOffset": topic.bounds.from_offset,
                "last": topic.bounds.last,
                "partitions": topic.partitions,
            }
            for name, topic in clone.topics.items()
        },
    }
    path = os.path.join(cluster.path, CLONE_STATE)
    with writing(path):
        atomic_writes.replace_file(path, json.dumps(data, indent=2) + "\n")
