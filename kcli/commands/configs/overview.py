"""Several entities in one list: the overrides, quotas and users that `kcli configs describe` finds."""

from collections.abc import Callable, Collection, Sequence
from functools import partial

from kcli.brokers.offered import is_not_offered
from kcli.changes.optional_reads import Unknown, if_allowed
from kcli.client.admin import Admin
from kcli.client.model import ConfigEntry
from kcli.client.model.item_errors import short_reason
from kcli.commands.configs import plan, render
from kcli.commands.configs.entities import DescribeRequest
from kcli.commands.configs.entity_reads import ConfigsReader, ReadRows, joined, read_credentials, read_quotas
from kcli.commands.configs.names import all_names
from kcli.commands.configs.table import ENTITIES, ConfigsRow, EntityRow, QuotasRow
from kcli.list_view import ListView, Reads, show_list
from kcli.presentation import Presentation
from kcli.report import Report
from kcli.text.joining import join_lines
from kcli.text.patterns import match_names, may_be_pattern
from kcli.text.tables import wrapped_text
from kcli.topics.plan.internal_topics import is_internal


def list_entities(admin: Admin, request: DescribeRequest, presentation: Presentation) -> Report:
    entities = request.entities
    listing = request.listing
    if request.only:
        columns = listing.columns or (("name",) if entities.types else ("type", "name"))
        listing = listing._replace(columns=(*columns, *request.only))

    def report(view: ListView[EntityRow]) -> Report:
        shown_configs = {*view.asked_columns} - {column.name for column in ENTITIES.columns}
        reader = ConfigsReader(shown_configs, with_synonyms=not (view.is_table and presentation.is_text))
        has_patterns = view.matches_loosely and len(entities.types) == 1 and any(map(may_be_pattern, entities.names))
        # As in the list of topics. The selection of --where may feed a deletion.
        hides_internal = not request.internal and bool(
            listing.where or (presentation.is_terminal_view and not entities.names)
        )
        if entities.has_quotas or request.quotas:
            result = _read_quotas(admin, request, has_patterns=has_patterns)
        elif entities.types:
            result = _read_type(admin, request, reader, has_patterns=has_patterns, hides_internal=hides_internal)
        else:
            result = _read_cluster(admin, reader, may_have_gaps=view.matches_loosely, hides_internal=hides_internal)
        rows = view.select(row for row in result.rows if entities.names or _has_values(row, shown_configs))
        if not view.is_table:
            text = "".join(map(_kafka_text, rows))
        elif rows or not presentation.is_terminal:
            text = wrapped_text(result.heading) + join_lines(view.table(rows))
        else:
            text = "" if result.failures else _empty_text(request)
        return Report(text, _data(request, rows), tuple(result.failures), advice="\n".join(result.notes) or None)

    return show_list(admin, ENTITIES, listing, presentation, report, is_table=not entities.types)


def _read_cluster(admin: Admin, reader: ConfigsReader, *, may_have_gaps: bool, hides_internal: bool) -> ReadRows:
    """Read the entities of all types. With `may_have_gaps`, what is denied or behind a dead broker is only noted."""
    further_reads: dict[str, Callable[[Admin], ReadRows]] = {
        "configs of groups": partial(reader.read_configured, kind="groups"),
        "client metrics subscriptions": partial(reader.read_configured, kind="client-metrics"),
        "quotas": partial(read_quotas, entity_filter={}),
        "SCRAM credentials": read_credentials,
    }
    reads = Reads(admin)
    # Only the brokers' configs need every broker. Any broker has the other rows, as it has those of the topics.
    waits = {"configs of brokers": reads.start(reader.read_brokers, is_asked=not may_have_gaps)}
    waits |= {subject: reads.start(read, is_asked=True) for subject, read in further_reads.items()}
    topics = reader.read(admin, "topics", _topic_names(admin, hides_internal))
    result = joined([topics, *_rows_and_errors(admin, {subject: wait() for subject, wait in waits.items()})])
    return result._replace(failures=(), notes=[*result.failures, *result.notes]) if may_have_gaps else result


def _rows_and_errors(admin: Admin, results: dict[str, ReadRows | Unknown]) -> list[ReadRows]:
    """Turn the reads that have failed into a line for each reason, unless the cluster has no such entities."""
    read_rows = list[ReadRows]()
    subjects_by_reason = dict[str, list[str]]()
    for subject, result in results.items():
        if not isinstance(result, Unknown):
            read_rows.append(result)
        elif not is_not_offered(admin, result.failure):
            subjects_by_reason.setdefault(short_reason(result.failure.message), []).append(subject)
    lines = [f"Cannot show the {', '.join(subjects)}: {reason}" for reason, subjects in subjects_by_reason.items()]
    return [*read_rows, ReadRows((), lines)]


def _read_type(
    admin: Admin, request: DescribeRequest, reader: ConfigsReader, *, has_patterns: bool, hides_internal: bool
) -> ReadRows:
    (kind,), names = request.entities
    if names and not has_patterns:
        return reader.read(admin, kind, names)
    if kind == "brokers" and not request.controllers:
        return reader.read_brokers(admin)
    existing = _topic_names(admin, hides_internal) if kind == "topics" else all_names(admin, kind, request.controllers)
    if not names:
        return reader.read(admin, kind, existing)
    match = match_names(names, existing)
    unmatched = ReadRows((), [f"No {plan.TYPES[kind]} matches {word}." for word in match.unmatched])
    result = joined([reader.read(admin, kind, match.names), unmatched])
    return result._replace(heading=match.heading(kind.capitalize()))


def _topic_names(admin: Admin, hides_internal: bool) -> list[str]:
    topics = admin.list_topics()
    return [topic.name for topic in topics if not (hides_internal and is_internal(topic.name, flagged=topic.internal))]


def _read_quotas(admin: Admin, request: DescribeRequest, *, has_patterns: bool) -> ReadRows:
    entities = request.entities._replace(names=()) if has_patterns else request.entities
    results = [read_quotas(admin, plan.quota_filter(entities))]
    if entities.types == ("users",) and "" not in entities.names:
        results += _rows_and_errors(
            admin, {"SCRAM credentials": if_allowed(lambda: read_credentials(admin, entities.names))}
        )
    result = joined(results)
    if not has_patterns:
        return result
    match = match_names(request.entities.names, [row.names[0] for row in result.rows])
    selected = {*match.names}
    rows = [row for row in result.rows if row.names[0] in selected]
    return result._replace(rows=rows, heading=match.heading(entities.types[0].capitalize()))


def _has_values(row: EntityRow, shown_configs: Collection[str]) -> bool:
    """An entity without overrides is listed only for a column of a config that it has."""
    return any(row.value(name) is not None for name in shown_configs) or bool(row.overrides)


def _empty_text(request: DescribeRequest) -> str:
    if request.listing.where:
        return "Nothing meets the conditions.\n"
    if request.entities.types == ("users",):
        return "No quotas or SCRAM credentials are set.\n"
    if request.quotas or request.entities.has_quotas:
        return "No quotas are set.\n"
    return "No config overrides are visible to this user.\n"


def _settings(row: ConfigsRow, only: Collection[str] = ()) -> list[ConfigEntry]:
    names = only or row.overrides
    return [config for config in sorted(row.configs) if config.name in names]


def _kafka_text(row: EntityRow) -> str:
    if isinstance(row, ConfigsRow):
        return render.heading(row.kind, row.name, every=False) + "".join(map(render.config, _settings(row)))
    quotas = render.quotas(row.entity, row.quotas) if row.quotas else ""
    return quotas + (render.credentials(row.names[0], row.credentials) if row.credentials else "")


def _data(request: DescribeRequest, rows: Sequence[EntityRow]) -> dict[str, object]:
    """The fields are those of Kafka's syntax. A list of all types has them all."""
    types = request.entities.types
    is_of_cluster = not types and not request.quotas
    quota_rows = [row for row in rows if isinstance(row, QuotasRow)]
    data = dict[str, object]()
    if not (request.quotas or request.entities.has_quotas):
        data["configs"] = [
            render.configs_data(row.kind, row.name, _settings(row, request.only))
            for row in rows
            if isinstance(row, ConfigsRow)
        ]
    if is_of_cluster or not data:
        data["quotas"] = [render.quotas_data(row.entity, row.quotas) for row in quota_rows if row.quotas]
    if is_of_cluster or types == ("users",):
        data["credentials"] = [
            render.credentials_data(row.names[0], row.credentials) for row in quota_rows if row.credentials
        ]
    return data
