"""The endpoints served from one cluster's last poll: JSON for the web page, and metrics for Prometheus."""

from collections.abc import Iterable, Sequence

from starlette.datastructures import QueryParams
from starlette.responses import PlainTextResponse, Response

from kcli.client.model import Topic
from kcli.client.model.groups import GroupLag
from kcli.clock import wall_clock_ms
from kcli.doctor.model import Snapshot
from kcli.groups.plan.lag import worst_first
from kcli.monitor import exporter, health_summary, json_output, rates
from kcli.monitor.audit_log import AuditLog
from kcli.monitor.balance_rows import balance_rows
from kcli.monitor.cluster_queries import ClusterQueries, NotFound
from kcli.monitor.command_requests import CommandRequests
from kcli.monitor.forms.command import Fields, text
from kcli.monitor.forms.times import read_time
from kcli.monitor.history import HOUR, MINUTE
from kcli.monitor.json_output import Row, failure_row
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.monitor.poll_loop import PollLoop
from kcli.monitor.samples import GROUP, LAG, Sample, Series
from kcli.monitor.state import ClusterState, DoctorResult
from kcli.text import shell_commands
from kcli.text.spelling import did_you_mean, similar_topics

TREND_MS = 10 * MINUTE  # a trend compares the lag with that of this long ago
MAX_DIGITS = 18  # of a number in a query
CHART_HOURS = {1, 24, 24 * 7, 24 * 365}


class Endpoints:
    """The monitor's HTTP endpoints for one cluster.

    Endpoints that need more than the last poll are in `queries` and `commands`.
    """

    def __init__(self, poll_loop: PollLoop, cluster: MonitoredCluster, audit_log: AuditLog) -> None:
        self.poll_loop = poll_loop
        self._original_cluster = cluster
        self.title = cluster.title
        self.description = cluster.description
        self.queries = ClusterQueries(poll_loop, cluster)
        self.commands = CommandRequests(poll_loop, cluster, self.queries, audit_log)
        self._topic_rows: tuple[ClusterState, list[Row]] | None = None
        self._balance_rows: tuple[Snapshot, list[Row]] | None = None

    @property
    def _cluster(self) -> MonitoredCluster:
        return self._original_cluster.with_working_address(self.poll_loop.doctor_loop.snapshot)

    def command_line(self, *words: str) -> str:
        return shell_commands.line(words, self._cluster.cluster_options)

    def version(self, query: Fields) -> Row:
        """Return a value that changes whenever there is something new to show. The page asks for it often."""
        poll_loop = self.poll_loop
        result = poll_loop.doctor_loop.result
        return {"version": f"{poll_loop.poll_count} {result and result.at_ms} {poll_loop.error is None}"}

    def overview(self, query: Fields) -> Row:
        status = self.poll_loop.status
        state = self.poll_loop.current_state()
        history = self.poll_loop.history
        alerting = self.poll_loop.alerting
        doctor_result = self.poll_loop.doctor_loop.result
        lagging = [group for group in state.groups if group.lag or not group.is_complete]
        lagging.sort(key=lambda group: (group.lag is not None, -(group.lag or 0)))
        return {
            **json_output.overview(state, doctor_result, self._cluster.cluster_options),
            "brokers": json_output.brokers(state),
            "worst": self._group_rows(lagging[: json_output.OVERVIEW_GROUPS], self._earlier_sample(state)),
            "changes": json_output.changes(history.changes(state.poll.at_ms - HOUR) if history else ()),
            **self._findings(doctor_result),
            "outage": health_summary.outage(state),
            "unknown": [*json_output.error_lines(state.poll), *(doctor_result.unknown if doctor_result else ())],
            "tookMs": state.poll.took_ms,
            "intervalSeconds": self.poll_loop.interval_s,
            "trouble": failure_row(self.poll_loop.error),
            "troubleSince": status.failing_since or state.poll.at_ms,
            "notKept": failure_row(status.history_error),
            "notTold": failure_row(alerting.error if alerting else None),
        }

    def findings(self, query: Fields) -> Row:
        """The findings of the checks, which exist even if no poll has succeeded."""
        return self._findings(self.poll_loop.doctor_loop.result)

    def _findings(self, result: DoctorResult | None) -> Row:
        cluster_options = self._cluster.cluster_options
        findings = result.findings if result else ()
        return {
            "findings": [json_output.page_finding(finding, cluster_options) for finding in findings],
            "doctor": self.command_line("doctor"),
        }

    def balance(self, query: QueryParams) -> Row:
        """Return the brokers' loads as of the last run of the doctor checks. There are no rows before the first run."""
        snapshot = self.poll_loop.doctor_loop.snapshot
        if snapshot and (self._balance_rows is None or self._balance_rows[0] is not snapshot):
            self._balance_rows = snapshot, balance_rows(snapshot) if snapshot.topics is not None else []
        return {
            "rows": self._balance_rows[1] if self._balance_rows else [],
            "line": self.command_line("reassign", "balance"),
        }

    def topics(self, query: QueryParams) -> Row:
        state = self.poll_loop.current_state()
        if self._topic_rows is None or self._topic_rows[0] is not state:
            self._topic_rows = state, [json_output.topic_row(topic, state) for topic in state.poll.topics]
        rows = [row for row in self._topic_rows[1] if not (row["internal"] and query.get("internal") == "false")]
        return _page(rows, "topic", query)

    def topic_names(self, query: QueryParams) -> Row:
        return {"names": [topic.name for topic in self.poll_loop.current_state().poll.topics]}

    def topic(self, query: Fields) -> Row:
        state = self.poll_loop.current_state()
        name = query.get("name", "")
        topic = next((topic for topic in state.poll.topics if topic.name == name), None)
        if topic is None:
            raise NotFound(f"There is no topic {name}", similar_topics(name, state.topics))
        return {
            **json_output.topic_details(topic, state, self._cluster.cluster_options),
            **self._consumers(topic, state),
        }

    def _consumers(self, topic: Topic, state: ClusterState) -> Row:
        """Return the groups of a topic, with their figures in that topic only."""
        polled_lags = rates.lags_in_topic(state, topic.name)
        lags = worst_first(self.queries.measured_lags(polled_lags, state.poll.offsets_in(topic.name)))
        # The history has only the totals of groups, which give no trend for one of several topics.
        totals = {group.group: group for group in state.groups}
        partial = {
            Series(GROUP, lag.group, LAG)
            for lag in lags
            if len(lag.partitions or ()) < len(totals[lag.group].partitions or ())
        }
        earlier = {series: value for series, value in self._earlier_sample(state).items() if series not in partial}
        groups = self.queries.groups_of(topic, state.poll)
        polled = {lag.group for lag in lags}
        unpolled = [json_output.unpolled_group_row(group) for group in groups.groups if group.id not in polled]
        return {"groups": [*self._group_rows(lags, earlier), *unpolled], "groupsAreAll": groups.is_complete}

    def groups(self, query: QueryParams) -> Row:
        state = self.poll_loop.current_state()
        return _page(self._group_rows(state.groups, self._earlier_sample(state)), "group", query)

    def _group_rows(self, groups: Iterable[GroupLag], earlier: Sample) -> list[Row]:
        cluster_options = self._cluster.cluster_options
        stuck = json_output.stuck_by_group(self.poll_loop.doctor_loop.snapshot)
        return [
            {**json_output.group_row(group, earlier), "stuckAt": json_output.stuck_rows(group, stuck, cluster_options)}
            for group in groups
        ]

    def group(self, query: QueryParams) -> Row:
        state = self.poll_loop.current_state()
        name = query.get("name", "")
        group = state.group(name)
        if group is None:
            raise NotFound(f"There is no group {name}", did_you_mean(name, state.poll.groups))
        (group,) = self.queries.measured_lags([group], state.poll)
        cluster_options = self._cluster.cluster_options
        stuck = json_output.stuck_by_group(self.poll_loop.doctor_loop.snapshot)
        return {
            **json_output.group_details(group, state, self._earlier_sample(state), cluster_options),
            "stuckAt": json_output.stuck_rows(group, stuck, cluster_options),
        }

    def history(self, query: QueryParams) -> Row:
        """Return a chart's time series for the query's `kind`, `name` and measures.

        `kind` is cluster, topic, group or broker.
        """
        hours = _number(query.get("hours", ""))
        span_ms = (hours if hours in CHART_HOURS else 1) * HOUR
        kind = query.get("kind", "")
        name = query.get("name", "")
        series = [Series(kind, name, measure) for measure in query.getlist("measure")]
        now_ms = wall_clock_ms()
        history = self.poll_loop.history
        times, values = history.values(series, now_ms - span_ms, now_ms) if history else ([], [[]] * len(series))
        return {"times": times, "series": values, "from": now_ms - span_ms, "to": now_ms}

    def time(self, query: Fields) -> Row:
        """Return how a time field is read. `start` is the field before it, if it is the end of a range."""
        whole_second_ms = wall_clock_ms() // 1000 * 1000  # so that -1h is shown without a fraction
        time = read_time(text(query, "value"), whole_second_ms, text(query, "start"))
        return {"time": time and time.ms, "isMoved": bool(time and time.is_moved)}

    def alerts(self, query: QueryParams) -> Row:
        alerting = self.poll_loop.alerting
        if alerting is None:
            return {"rules": None, "start": self.command_line("monitor", "--alerts", "alerts.yaml")}
        return json_output.alerts(alerting.configs.rules, alerting.active, alerting.sent)

    def moves(self, query: QueryParams) -> Row:
        """Return the partition reassignments in progress as JSON."""
        return json_output.moves(self.poll_loop.current_state().poll, self._cluster.cluster_options)

    def metrics(self) -> Response:
        """Return the Prometheus metrics, or status 503 while the cluster is unreachable."""
        state = self.poll_loop.status.state
        error = self.poll_loop.error
        if state is None or error is not None:
            return PlainTextResponse(f"{error or 'The first poll has not finished yet.'}\n", 503)
        return Response(exporter.metrics_page(state), media_type="text/plain; version=0.0.4; charset=utf-8")

    def _earlier_sample(self, state: ClusterState) -> Sample:
        """Return the metrics sample from TREND_MS ago, as the baseline for trends.

        The lag of groups whose offsets have been reset since then is omitted. An old state has no trends.
        """
        history = None if state.poll.is_old else self.poll_loop.history
        sample = history.sample_before(state.poll.at_ms - TREND_MS) if history else {}
        reset_groups = self.poll_loop.resets.since(state.poll.clock_ms - TREND_MS - MINUTE)
        outdated = {Series(GROUP, group, LAG) for group in reset_groups}
        return {series: value for series, value in sample.items() if series not in outdated} if outdated else sample


def _page(rows: Sequence[Row], name_field: str, query: QueryParams) -> Row:
    return json_output.page(
        rows,
        name_field,
        search=query.get("find", ""),
        sort=query.get("sort") or None,
        descending=query.get("down") == "true",
        start=_number(query.get("from", "0")) or 0,
    )


def _number(text: str) -> int | None:
    """A number in a query, or None if the text is not a number or is too large."""
    return int(text) if text.isdecimal() and len(text) <= MAX_DIGITS else None
