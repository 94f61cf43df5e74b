"""What every plan for a cluster has to respect: its placement rules, and the demotions that are in effect."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import cache
from typing import Any, NamedTuple

from kcli.changes.journal import entry_path
from kcli.client.connection import Connection, contexts
from kcli.client.connection.properties import parse_addresses
from kcli.client.model.moves import RecordedReassignment
from kcli.errors import Failure
from kcli.files import documents
from kcli.reassignments.journal import JOURNAL
from kcli.reassignments.model import PlacementRule, Policy, ReplicaLayout
from kcli.reassignments.plan.demotion import lasting_demotions
from kcli.reassignments.plan.replica_placement import with_rules


class RulesFile(NamedTuple):
    """A file of placement rules, and the context that names it; None: the command line does."""

    path: str
    context: str | None
    rules: tuple[PlacementRule, ...]


def placement_rules(path: str | None, connection: Connection) -> RulesFile | None:
    """The rules of --rules, or else those of the connection's context."""
    if path is not None:
        return RulesFile(path, None, read_rules(path))
    context = _context_with_rules(connection)
    if context is None:
        return None
    name, path = context
    try:
        return RulesFile(path, name, read_rules(path))
    except Failure as failure:
        failure.advice = f"These are the placement rules of the context '{name}'. {failure.advice or ''}".rstrip()
        raise


def _context_with_rules(connection: Connection) -> tuple[str, str] | None:
    """The name of a context and its rules. They also apply where its address is typed in place of its name."""
    for name, settings in sorted(contexts.contexts_with(contexts.PLACEMENT_RULES).items()):
        if name == connection.context or (connection.context is None and _has_address(settings, connection)):
            return name, settings[contexts.PLACEMENT_RULES]
    return None


def _has_address(settings: Mapping[str, str], connection: Connection) -> bool:
    addresses = parse_addresses(settings["bootstrap-server"]) if "bootstrap-server" in settings else ()
    return not {*addresses}.isdisjoint(connection.bootstrap)


def read_rules(path: str) -> tuple[PlacementRule, ...]:
    """Raises Setup: the file cannot be read, or does not match its schema."""
    return tuple(map(_parse_rule, documents.load(path, "placement-rules")["rules"]))


def _parse_rule(row: Mapping[str, Any]) -> PlacementRule:
    return PlacementRule(
        topics=row["topics"],
        brokers=tuple(row["brokers"]) if "brokers" in row else None,
        racks=tuple(row["racks"]) if "racks" in row else None,
        factor=row.get("replication_factor"),
        leaders=tuple(row.get("leaders", ())),
    )


def standing_policy(connection: Connection | None, cluster_id: str | None, layout: ReplicaLayout) -> Policy:
    """The policy for commands without options for it. Raises Failure: the context's rules cannot be read."""
    if rules_file := connection and placement_rules(None, connection):
        layout = with_rules(layout, rules_file.rules)
    return layout.policy._replace(demoted=frozenset(demotions(cluster_id, layout)))


def demotions(cluster_id: str | None, layout: ReplicaLayout) -> dict[int, str]:
    """The brokers that were demoted from this machine and still are, each with the entry whose rollback ends that."""
    entries = [entry for entry in _entries_with('"demoted"') if entry.cluster_id == cluster_id]
    if not entries:
        return {}
    return lasting_demotions(entries, _entries_with('"rollback"'), layout)


def _entries_with(word: str) -> Iterator[RecordedReassignment]:
    """Parsing a year of large entries would take longer than planning. `history` reports those that are unreadable."""
    for entry in JOURNAL.ids():
        with suppress(OSError, Failure):
            if _contains(entry_path(JOURNAL.tool, entry), word):
                yield JOURNAL.read(entry)


@cache
def _contains(path: str, word: str) -> bool:
    """The words that are looked for are there from the start of an entry, so a monitor reads each file only once."""
    with open(path, "rb") as file:
        return word.encode() in file.read()
