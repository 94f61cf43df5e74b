"""The brokers of a cluster, for `kcli brokers` and `kcli cluster status --bootstrap-server`."""

from collections.abc import Callable, Sequence
from functools import partial

from kcli.broker_views import broker_table, figures
from kcli.broker_views.broker_table import BROKERS, CONFIGS, DISKS, RELEASES, STATE, TOPICS, BrokerRow
from kcli.brokers.cordons import read_cordons
from kcli.brokers.offered import is_not_offered
from kcli.brokers.outage_text import node_names
from kcli.brokers.plan.broker_status import broker_statuses
from kcli.brokers.plan.cordons import BrokerCordon
from kcli.brokers.unlisted import unlisted_broker_notes
from kcli.changes.optional_reads import Unknown
from kcli.client.admin import Admin
from kcli.client.model import Broker
from kcli.client.model.item_errors import error_lines
from kcli.client.model.results import ByBroker, broker_errors, successes
from kcli.client.transport import request_trace
from kcli.command_line.list_options import ListOptions
from kcli.errors import BrokerError, Failure, Unreachable
from kcli.list_view import ListView, Reads, show_list
from kcli.presentation import Presentation
from kcli.report import Report
from kcli.text.fitting import draw
from kcli.text.joining import join_lines
from kcli.text.patterns import NameMatch, match_names
from kcli.text.tables import wrapped_text
from kcli_protocol.errors import ErrorCode

# How long each call for the figures of --output json may take. An unresponsive broker must not block the list.
DATA_TIMEOUT_MS = 2000


def list_brokers(admin: Admin, presentation: Presentation, listing: ListOptions, names: Sequence[str] = ()) -> Report:
    """All registered brokers, including offline ones, and the active controller.

    Text in a pipe omits their replicas and disks, because scripts parse its columns.
    """

    def report(view: ListView[BrokerRow]) -> Report:
        cluster = admin.describe_cluster(fenced=True)
        match = _match(names, cluster.brokers, is_loose=view.matches_loosely)
        brokers = [broker for broker in cluster.brokers if not names or _names_of(broker) & {*match.names}]
        reader = _FigureReader(admin, view, presentation, brokers)
        controller, has_quorum, notes = _active_controller(admin)
        # The asterisk is explained below the table, and --columns prints neither.
        marked = None if listing.columns else controller
        rows = view.select(reader.rows(marked))
        notes += [*reader.notes, *unlisted_broker_notes(admin, cluster.brokers)]
        table = view.table(rows) if view.is_table else draw(broker_table.PLAIN_COLUMNS, rows)
        text = wrapped_text(match.heading("Brokers")) + join_lines(table)
        if not listing.columns:
            text += f"\n{broker_table.footer(cluster.id, controller, rows, has_quorum=has_quorum)}\n"
        data = broker_table.data(cluster.id, controller, rows)
        failures = (*reader.failures, *(f"No broker matches {word}." for word in match.unmatched))
        return Report(text, data, failures, advice="\n".join(notes) or None, alarms=broker_table.ALARMS)

    return show_list(admin, BROKERS, listing, presentation, report, is_table=presentation.is_terminal)


def _names_of(broker: Broker) -> set[str]:
    return {str(broker.id), broker.host, broker_table.address(broker), *filter(None, [broker.rack])}


def _match(words: Sequence[str], brokers: Sequence[Broker], *, is_loose: bool) -> NameMatch:
    """A broker is selected by its id, host, address or rack. A number is never a part of one of these."""
    names = {name for broker in brokers for name in _names_of(broker)}
    if is_loose:
        return match_names(words, names, or_substring=not any(map(str.isdecimal, words)))
    return NameMatch([*words], [], [word for word in words if word not in names])


def _active_controller(admin: Admin) -> tuple[int | None, bool, list[str]]:
    """Return the active controller if it is known, whether the cluster exposes its quorum, and notes."""
    try:
        leader = admin.describe_quorum().leader
    except (BrokerError, Unreachable) as failure:  # the list is useful without the controller
        has_quorum = not is_not_offered(admin, failure)
        if has_quorum and isinstance(failure, BrokerError) and failure.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
            return None, True, ["This user is not authorized to see the active controller."]
        return None, has_quorum, []
    return leader if leader >= 0 else None, True, []


class _FigureReader:
    """Starts the reads that the columns need. After `rows`, `notes` and `failures` say what is unknown."""

    def __init__(
        self, admin: Admin, view: ListView[BrokerRow], presentation: Presentation, brokers: Sequence[Broker]
    ) -> None:
        self.notes: list[str] = []
        self.failures: list[str] = []
        self._view = view
        self._brokers = brokers
        self._live = live = [broker.id for broker in brokers if not broker.fenced]
        self._reads = Reads(admin)
        self._is_data = not presentation.is_text
        # A terminal's STATE also says whether a broker is catching up, or has a failed disk.
        has_status = self._is_data or (presentation.is_terminal and view.needs(STATE))
        self._has_disks = has_status or view.needs(DISKS)
        self._has_topics = has_status or view.needs(TOPICS)
        has_cordons = has_status or view.needs(STATE) or not view.is_table
        config_names = {*view.asked_columns} - {column.name for column in BROKERS.columns}
        self._cordons = self._start("cordons", partial(read_cordons, brokers=live), has_cordons)
        self._disks = self._start(DISKS, lambda admin: admin.describe_log_dirs(live), self._has_disks)
        self._topics = self._start(TOPICS, figures.read_all_topics, self._has_topics)
        self._releases = view.start(RELEASES, partial(figures.read_releases, brokers=live))
        self._configs = view.start(CONFIGS, partial(figures.read_configs, brokers=live, names=sorted(config_names)))

    def _start[Result](
        self, name: str, read: Callable[[Admin], Result], is_needed: bool
    ) -> Callable[[], Result | Unknown]:
        def limited(admin: Admin) -> Result:
            with request_trace.optional_requests(), admin.within(DATA_TIMEOUT_MS, limits_calls=True):
                return read(admin)

        if self._view.is_asked(name):
            return self._view.start(name, read)
        if not is_needed:
            return lambda: Unknown(Failure(f"No column needs the {name}"))
        return self._reads.start(limited, is_asked=True) if self._is_data else self._reads.start(read)

    def rows(self, marked_controller: int | None) -> list[BrokerRow]:
        cordons = self._cordons()
        cordons = {} if isinstance(cordons, Unknown) else cordons
        directories = self._known(DISKS, self._disks())
        topics = self._topics()
        releases = self._known(RELEASES, self._releases())
        configs = self._known(CONFIGS, self._configs())
        if any(cordon.stale for cordon in cordons.values()):
            self.notes.append(
                "A broker with a stale cordon ignores its dynamic configs. "
                "Remove it with 'reassign drain ID:DIR --end'."
            )
        if self._has_disks and (unread := [broker for broker in self._live if broker not in directories]):
            facts = "disks" if cordons.keys() >= set(unread) else "disks and cordons"
            self.notes.append(
                f"The {facts} of {node_names(unread, 'broker')} are unknown. To see why, run 'kcli log-dirs'."
            )
        if self._has_topics and isinstance(topics, Unknown):
            self.notes.append("The replicas are not counted, because some topics could not be read.")
        statuses = broker_statuses(self._brokers, None if isinstance(topics, Unknown) else topics, directories)
        return [
            BrokerRow(
                broker,
                statuses[broker.id],
                cordons.get(broker.id, BrokerCordon()),
                broker.id == marked_controller,
                releases.get(broker.id),
                configs.get(broker.id),
            )
            for broker in self._brokers
        ]

    def _known[Value](self, name: str, results: ByBroker[Value] | Unknown) -> dict[int, Value]:
        if isinstance(results, Unknown):
            return {}
        if self._view.is_asked(name):
            self.failures += [f"Cannot read the {name} of {line}" for line in error_lines(broker_errors(results))]
        return successes(results)
