"""Both controllers decide each request on the same metadata. Apache Kafka's records then make the next metadata."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cached_property
from random import Random
from typing import Any, NamedTuple
from uuid import UUID

from kcli_protocol import api
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import UNASSIGNED_DIR
from kcli_server.metadata import bootstrap, record_format
from kcli_server.metadata.controller import (
    alter_partition,
    brokers,
    configs,
    create_partitions,
    elect_leaders,
    features,
    reassignments,
    replica_directories,
    topics,
)
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import Image, Partition, PartitionEntry
from kcli_server.metadata.metadata_records import Record
from kcli_server.model.features import ELR_VERSION, LATEST_METADATA_VERSION
from tests.campaigns.differential.decisions.controller_requests import CLUSTER_ID, UNASSIGNED_IN_KAFKA, RequestGenerator
from tests.campaigns.differential.decisions.mismatches import Mismatch, find_mismatches, to_plain
from tests.campaigns.differential.decisions.oracle import Oracle, api_of

NO_STATIC_CONFIGS: dict[str, str] = {}
# The operations for which kcli needs nothing but the metadata and the request.
DECISIONS = {
    "unregister": brokers.unregister_broker,
    "assign_directory": replica_directories.assign_directories,
    "change_isr": alter_partition.alter_isr,
    "reassign": reassignments.alter_reassignments,
    "cancel": reassignments.alter_reassignments,
    "elect": elect_leaders.elect_leaders,
    "configure": configs.alter_configs_incrementally,
}
TASKS = {
    "fence": brokers.fence_broker,
    "balance": elect_leaders.elect_preferred_leaders,
    "unclean": elect_leaders.elect_unclean_leaders,
}
# The oracle has no broker configs, so the configs in its CreateTopics response mean nothing.
IGNORED_RESPONSE_FIELDS = ("configs",)


class Outcome(NamedTuple):
    """The metadata after a request, and the response or the error of the whole request."""

    image: Image
    response: Any = None
    error_code: int = ErrorCode.NONE
    exception: str = ""


@dataclass
class ControllerStep:
    """One request, and its outcomes. `entry` is the partition that the request is about, if any."""

    name: str
    request: Any
    entry: PartitionEntry | None
    before: Image
    kafka: Outcome
    kcli: Outcome

    @cached_property
    def mismatches(self) -> list[Mismatch]:
        return [*find_mismatches(self._view(self.kafka), self._view(self.kcli))]

    def partitions(self, mismatch: Mismatch) -> list[Partition | None]:
        """Return the partition of a mismatch before the step, after it on Apache Kafka, and after it on kcli."""
        if mismatch.path[0] == "partitions":
            name, index = mismatch.path[1]
        elif mismatch.path[0] == "response" and self.entry:
            name, index = self.entry.topic.name, self.entry.partition_id
        else:
            return [None, None, None]
        images = self.before, self.kafka.image, self.kcli.image
        return [image.topics[name].partitions.get(index) if name in image.topics else None for image in images]

    def _view(self, outcome: Outcome) -> dict[str, Any]:
        image = outcome.image
        return {
            "error_code": outcome.error_code,
            "response": self.kafka.response and to_plain(outcome.response, IGNORED_RESPONSE_FIELDS),
            "elr_version": image.feature(ELR_VERSION),
            "configs": {resource.name: values for resource, values in image.configs.items()},
            "brokers": {
                broker_id: {
                    "epoch": broker.epoch,
                    "fenced": broker.fenced,
                    "active": broker.active,
                    "directories": {*broker.directories},
                    "cordoned_directories": {*broker.cordoned_directories},
                }
                for broker_id, broker in image.brokers.items()
            },
            "partitions": {
                (entry.topic.name, entry.partition_id): self._partition_view(entry) for entry in image.all_partitions()
            },
        }

    def _partition_view(self, entry: PartitionEntry) -> dict[str, Any]:
        topic, index, partition = entry
        is_new = self.before.partition(topic.topic_id, index) is None
        if is_new and not self.request.topics[0].assignments:  # each controller has placed it at random
            return {"replica_count": len(partition.replicas), "isr_count": len(partition.isr)}
        # The partition epoch counts records, and a change may take one record or two.
        view = {name: getattr(partition, name) for name in partition.__dataclass_fields__ if name != "partition_epoch"}
        return view | {"elr": {*partition.elr}, "directories": [directory.int for directory in partition.directories]}

    def __str__(self) -> str:
        image = self.before
        lines = [f"{self.name} {self.request} {self.kafka.exception}"]
        if self.mismatches:
            view = self._view(Outcome(image))
            active_brokers = [*filter(image.is_active, image.brokers)]
            lines.append(f"before: active brokers {active_brokers}, ELR {view['elr_version']}, {view['configs']}")
            lines += [f"before: {key} {partition}" for key, partition in view["partitions"].items()]
        return "\n".join(lines)


def play(oracle: Oracle, seed: int) -> Iterator[ControllerStep]:
    rng = Random(seed)
    generator = RequestGenerator(rng, directory_count=2 if seed % 4 == 3 else 1, switches_elr_often=seed % 10 == 2)
    levels = bootstrap.bootstrap_records(levels={ELR_VERSION: int(seed % 5 > 0)})
    _begin_transaction, *records, _end_transaction = bootstrap.first_records(levels, rng.choice("122"))
    oracle.run("new", seed, *(record_format.encode(record, LATEST_METADATA_VERSION).hex() for record in records))
    image = apply_records(Image(), records)
    while True:
        name, request, entry = generator.next_request(image)
        kafka = _decide_on_kafka(oracle, image, request)
        try:
            result = _decide_on_kcli(name, request, image, kafka.image)
            kcli = Outcome(apply_records(image, result.records), result.response)
        except Rejected as error:
            kcli = Outcome(image, error_code=error.code)
        yield ControllerStep(name, request, entry, image, kafka, kcli)
        if getattr(kafka.response, "should_shut_down", False):
            generator.stopped_brokers.add(request.broker_id)
        image = kafka.image


def _decide_on_kafka(oracle: Oracle, image: Image, request: Any) -> Outcome:
    lines = oracle.run(*request) if isinstance(request, tuple) else oracle.send(request)
    if records := [_read_record(line[1]) for line in lines if line[0] == "record"]:
        image = apply_records(image, records)
    match lines:
        case [*_, ["error", code, *exception]]:
            return Outcome(image, error_code=int(code), exception=" ".join(exception))
        case [*_, ["response", data]]:
            return Outcome(image, api.decode_response(*api_of(request), bytes.fromhex(data)))
    return Outcome(image)


def _read_record(data: str) -> Record:
    """Decode a record of Apache Kafka, and give unassigned replicas kcli's directory id, as the manual describes."""
    record = record_format.decode(bytes.fromhex(data))
    directories = getattr(record, "directories", None) or ()
    if UNASSIGNED_IN_KAFKA not in directories:
        return record
    translated = (UNASSIGNED_DIR if directory == UNASSIGNED_IN_KAFKA else directory for directory in directories)
    return replace(record, directories=tuple(translated))


def _decide_on_kcli(name: str, request: Any, image: Image, kafka_image: Image) -> ControllerResult[Any]:
    """Decide a request, with the broker epoch or the topic id that Apache Kafka has chosen. Raises Rejected."""
    if isinstance(request, tuple):
        return TASKS[request[0]](image, NO_STATIC_CONFIGS, *request[1:])
    arguments = image, NO_STATIC_CONFIGS, request
    match name:
        case "register":
            broker = kafka_image.brokers.get(request.broker_id)
            epoch = broker.epoch if broker else 0
            return brokers.register_broker(*arguments, cluster_id=CLUSTER_ID, new_epoch=epoch, session_alive=False)
        case "heartbeat" | "shut_down" | "fail_directory" | "cordon":
            # How far the other brokers have read the metadata is not modeled, so Kafka decides when a shutdown ends.
            is_shutting_down = image.brokers[request.broker_id].in_controlled_shutdown
            may_stop = not is_shutting_down or kafka_image.brokers[request.broker_id].fenced
            return brokers.broker_heartbeat(*arguments, others_caught_up=may_stop)
        case "create":
            topic = kafka_image.topics.get(request.topics[0].name)
            return topics.create_topics(
                *arguments, lambda: topic.topic_id if topic else UUID(int=999), Random(0).randrange
            )
        case "add_partition":
            return create_partitions.add_partitions(image, request, Random(0).randrange)
        case "delete":
            return topics.delete_topics(image, request)
        case "switch_elr":
            return features.update_features(
                *arguments, node_id=0, quorum=features.QuorumVersions(0, lambda level: None)
            )
    return DECISIONS[name](*arguments)
