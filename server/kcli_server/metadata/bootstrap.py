"""The first records of a new cluster.

`format` writes the levels of the features to the first snapshot. The first controller writes them to the metadata log,
in a transaction, together with the other first records.

Source: KIP-778, KIP-868, KIP-966 (min.insync.replicas becomes a config of the cluster).
"""

from collections.abc import Iterable, Mapping, Sequence

from kcli_server.metadata.metadata_records import (
    BeginTransactionRecord,
    ConfigRecord,
    EndTransactionRecord,
    FeatureLevelRecord,
    Record,
)
from kcli_server.model import features
from kcli_server.model.configs.definition import ResourceType

TRANSACTION = "Bootstrap records"


def bootstrap_records(
    metadata_version: int = features.LATEST_METADATA_VERSION, levels: Mapping[str, int] | None = None
) -> tuple[Record, ...]:
    """The records of the first snapshot.

    levels  the feature levels that the user has set; other features get their defaults. Level 0 is not written
    """
    all_levels = features.defaults(metadata_version) | dict(levels or {})
    all_levels.pop(features.KRAFT_VERSION, None)
    del all_levels[features.METADATA_VERSION]
    return (
        FeatureLevelRecord(features.METADATA_VERSION, metadata_version),
        *(FeatureLevelRecord(name, level) for name, level in sorted(all_levels.items()) if level),
    )


def first_records(bootstrap: Sequence[Record], min_insync_replicas: str) -> tuple[Record, ...]:
    """Return the first batch of metadata records that the controller of a new cluster writes.

    min_insync_replicas  the controller's config; it becomes the cluster default if ELR is enabled
    """
    levels = {record.name: record.feature_level for record in bootstrap if isinstance(record, FeatureLevelRecord)}
    extra: Iterable[Record] = ()
    if levels.get(features.ELR_VERSION):
        extra = (ConfigRecord(ResourceType.BROKER, "", "min.insync.replicas", min_insync_replicas),)
    if levels.get(features.METADATA_VERSION, features.OLDEST_METADATA_VERSION) < features.TRANSACTIONS_SINCE:
        return (*bootstrap, *extra)
    return (BeginTransactionRecord(TRANSACTION), *bootstrap, *extra, EndTransactionRecord())
