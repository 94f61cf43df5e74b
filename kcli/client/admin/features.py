"""Admin calls about features and about the API versions of nodes.

Source: KIP-584, KIP-778.
"""

from collections.abc import Collection, Mapping
from functools import partial

from kcli import KAFKA_VERSION
from kcli.client.admin import response_values
from kcli.client.admin.broker_connections import ANY
from kcli.client.admin.routing import Routing
from kcli.client.model.features import Feature, Features
from kcli.client.model.results import ByBroker
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode

VALIDATED_SINCE = 1  # the version of UpdateFeatures
UPGRADE_TYPES = {"upgrade": 1, "downgrade": 2, "unsafe": 3}


def api_versions(kafka: Routing, nodes: Collection[int]) -> ByBroker[Mapping[int, tuple[int, int]]]:
    if not kafka.supports("Metadata"):
        kafka.find_controllers()
    return kafka.at_brokers(nodes, kafka.versions_at)


def describe_features(kafka: Routing) -> Features:
    return _features(kafka, ANY)


def describe_node_features(kafka: Routing, nodes: Collection[int]) -> ByBroker[Features]:
    if not kafka.supports("Metadata"):
        kafka.find_controllers()
    return kafka.at_brokers(nodes, partial(_features, kafka))


def _features(kafka: Routing, node: int) -> Features:
    from kcli_protocol.messages.api_versions import ApiVersionsRequest, ApiVersionsResponse

    request = ApiVersionsRequest("kcli", KAFKA_VERSION)
    response: ApiVersionsResponse = kafka.request_from(node, request)
    response_values.raise_error(response)
    levels = {feature.name: feature.max_version_level for feature in response.finalized_features}
    return Features(
        tuple(
            Feature(feature.name, feature.min_version, feature.max_version, levels.get(feature.name, 0))
            for feature in sorted(response.supported_features, key=lambda feature: feature.name)
        ),
        response.finalized_features_epoch if response.finalized_features_epoch >= 0 else None,
    )


def update_features(
    kafka: Routing, levels: Mapping[str, int], way: str, *, validate_only: bool = False
) -> Mapping[str, BrokerError | None]:
    from kcli_protocol.messages.update_features import FeatureUpdateKey, UpdateFeaturesRequest, UpdateFeaturesResponse

    # Version 0 can only say whether a level may be lowered.
    updates = [FeatureUpdateKey(name, level, way != "upgrade", UPGRADE_TYPES[way]) for name, level in levels.items()]

    def send(broker: int) -> dict[str, BrokerError | None]:
        if validate_only and kafka.version_at(broker, "UpdateFeatures") < VALIDATED_SINCE:
            raise BrokerError(ErrorCode.UNSUPPORTED_VERSION, "The brokers do not support a dry run")
        request = UpdateFeaturesRequest(kafka.request_ms, updates, validate_only)
        response: UpdateFeaturesResponse = kafka.change_at(broker, request)
        response_values.raise_error(response)
        errors = {result.feature: response_values.error_of(result) for result in response.results}
        return {name: errors.get(name) for name in levels}

    try:
        return kafka.request_at_controller(send)
    except BrokerError as error:
        return dict.fromkeys(levels, error)


def advise_on_upgrade(rejected: BrokerError) -> None:
    """Add advice for a Kafka 4.4 node that rejects a new feature because the cluster's metadata.version is older."""
    rejected.advice = "The cluster's metadata.version is older than its nodes. To raise it, which cannot be undone:"
    rejected.command = ("features", "upgrade", "--release-version", "4.4")
