"""One broker with its partitions. They come from the metadata of the topics, so the broker may be down."""

from collections.abc import Sequence

from kcli.access.hidden import is_any_topic_hidden
from kcli.broker_views import broker_table, figures, partition_table
from kcli.broker_views.broker_table import DISKS
from kcli.broker_views.partition_table import PIPED_REPLICAS, REPLICAS, TopicReplicas
from kcli.brokers.cordons import read_cordons
from kcli.brokers.offered import require_replicas
from kcli.brokers.plan.broker_status import BrokerStatus, broker_statuses
from kcli.brokers.plan.cordons import BrokerCordon
from kcli.changes.optional_reads import Unknown
from kcli.client.admin import Admin
from kcli.client.model import ANY_TOPIC, Broker
from kcli.client.model.item_errors import short_reason
from kcli.client.model.results import require_all
from kcli.command_line.list_options import ListOptions
from kcli.errors import Failure, few_of
from kcli.list_view import ListView, Reads, show_list
from kcli.presentation import Presentation
from kcli.report import Report
from kcli.text.joining import join_lines
from kcli.text.tables import labelled_lines
from kcli.text.units import count_of, format_size
from kcli.topics.plan.internal_topics import is_internal

HIDDEN_NOTE = "This user may not describe all topics, so the broker may have more replicas."


def describe_broker(
    admin: Admin, presentation: Presentation, listing: ListOptions, broker_id: int, *, internal: bool
) -> Report:
    """Raises Failure if the cluster has no such broker. With --where, only `internal` selects internal topics."""

    def report(view: ListView[TopicReplicas]) -> Report:
        listed = admin.describe_cluster(fenced=True).brokers
        broker = next((broker for broker in listed if broker.id == broker_id), None)
        live = [broker_id] if broker and not broker.fenced else []
        reads = Reads(admin)
        wait_for_disks = reads.start(
            lambda admin: require_all(admin.describe_log_dirs(live)),
            is_asked=view.is_asked(DISKS),
        )
        wait_for_release = reads.start(lambda admin: figures.read_releases(admin, live).get(broker_id))
        wait_for_cordons = reads.start(lambda admin: read_cordons(admin, live))
        wait_for_hidden = reads.start(lambda admin: is_any_topic_hidden(admin, [ANY_TOPIC]))
        topics = admin.describe_topics()
        require_replicas(topics, "the partitions of a broker cannot be listed")
        disks = wait_for_disks()
        directories = {} if isinstance(disks, Unknown) else disks
        all_rows = partition_table.topic_replicas(broker_id, topics, directories.get(broker_id))
        # Before Kafka 4.0, only its replicas show that a stopped broker exists.
        if broker is None and not all_rows:
            raise Failure(
                f"The cluster lists no broker {broker_id}", f"It has {few_of([other.id for other in listed], most=20)}."
            )
        release = wait_for_release()
        release = release if isinstance(release, str) else None
        cordons = wait_for_cordons()
        cordon = BrokerCordon() if isinstance(cordons, Unknown) else cordons.get(broker_id, BrokerCordon())
        status = broker_statuses([broker], topics, directories)[broker_id] if broker else BrokerStatus()
        hides_topics = wait_for_hidden()
        rows = view.select(row for row in all_rows if internal or not listing.where or not is_internal(row.topic))
        text = join_lines(view.table(rows)) if rows or not presentation.is_terminal else ""
        if presentation.is_terminal:
            facts = [broker_table.state(broker, status, cordon), *_location(broker)] if broker else ["down"]
            facts += [f"Kafka {release}"] if release else []
            summary = f"{', '.join(facts)}; {_amounts(all_rows, status.size, is_complete=hides_topics is False)}"
            text = join_lines(labelled_lines(f"Broker {broker_id}: ", summary)) + (f"\n{text}" if text else "")
        notes = [HIDDEN_NOTE] if hides_topics is True else []
        if isinstance(disks, Unknown) and not reads.failures:
            notes.append(f"The sizes are unknown: {short_reason(disks.failure.message)}")
        data = {
            "broker": broker_id,
            "fenced": not live,
            "release": release,
            "topics": [*map(partition_table.data, rows)],
        }
        alarms = (*broker_table.ALARMS, "OUT-OF-SYNC", "NO-LEADER")
        return Report(text, data, tuple(reads.failures), advice="\n".join(notes) or None, alarms=alarms)

    columns = REPLICAS if presentation.is_terminal else PIPED_REPLICAS
    return show_list(admin, columns, listing, presentation, report, is_table=True)


def _location(broker: Broker) -> list[str]:
    return [broker_table.address(broker), *([f"rack {broker.rack}"] if broker.rack else [])]


def _amounts(rows: Sequence[TopicReplicas], size: int | None, *, is_complete: bool) -> str:
    bound = "" if is_complete else ">="
    amounts = [
        bound + count_of(sum(row.replicas for row in rows), "replica"),
        bound + count_of(sum(len(row.leads) for row in rows), "leader"),
    ]
    return ", ".join(amounts if size is None else [*amounts, format_size(size)])
