"""The records that reset a cluster's metadata to that of a new cluster.

The nodes, the feature levels and the next producer id are preserved, as none of them may be rolled back.
"""

from collections.abc import Collection, Iterator, Sequence
from itertools import islice

from kcli_server.metadata import metadata_records as records
from kcli_server.metadata.controller.configs import MIN_INSYNC
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.image import Image, Resource
from kcli_server.model.configs.definition import ResourceType
from kcli_server.model.features import ELR_VERSION

RECORDS_PER_DECISION = 1_000
ALL_BROKERS = Resource(ResourceType.BROKER, "")


def reset_cluster(
    image: Image,
    min_insync_replicas: str,
    kept_users: Collection[str],
    credentials: Sequence[records.UserScramCredentialRecord],
) -> ControllerResult[bool]:
    """Return one batch of records that delete client-created metadata, to reset the cluster.

    The response is True for the last batch.

    min_insync_replicas  the controller's static config, which was the cluster's initial default
    kept_users           users whose credentials stay as they are
    credentials          the only credentials of other users afterwards
    """
    kept_credentials = {key for key in image.scram if key[1] in kept_users}
    kept_credentials |= {(credential.mechanism, credential.name) for credential in credentials}
    changes = (*islice(_changes(image, min_insync_replicas, kept_credentials), RECORDS_PER_DECISION),)
    if len(changes) == RECORDS_PER_DECISION:
        return ControllerResult(changes, False)
    return ControllerResult((*changes, *credentials), True)


def _changes(
    image: Image, min_insync_replicas: str, kept_credentials: Collection[tuple[int, str]]
) -> Iterator[records.Record]:
    for topic in image.topics.values():
        yield records.RemoveTopicRecord(topic.topic_id)
    yield from _config_changes(image, min_insync_replicas)
    for entity, quotas in image.quotas.items():
        parts = tuple(sorted(entity, key=lambda part: part.entity_type))
        for key in quotas:
            yield records.ClientQuotaRecord(parts, key, remove=True)
    for acl_id in image.acls:
        yield records.RemoveAccessControlEntryRecord(acl_id)
    for token_id in image.tokens:
        yield records.RemoveDelegationTokenRecord(token_id)
    for mechanism, user in image.scram:
        if (mechanism, user) not in kept_credentials:
            yield records.RemoveUserScramCredentialRecord(user, mechanism)


def _config_changes(image: Image, min_insync_replicas: str) -> Iterator[records.ConfigRecord]:
    """Yield records that reset non-topic configs. With ELR, min.insync.replicas gets its initial value (KIP-966)."""
    first_values = {(ALL_BROKERS, MIN_INSYNC): min_insync_replicas} if image.feature(ELR_VERSION) else {}
    for resource, values in image.configs.items():
        for name, value in values.items():
            first_value = first_values.get((resource, name))
            if resource.type != ResourceType.TOPIC and value != first_value:
                yield records.ConfigRecord(resource.type, resource.name, name, first_value)
