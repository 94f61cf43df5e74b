"""The list of transactional IDs."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli.changes.optional_reads import Unknown
from kcli.client.admin import Admin
from kcli.client.model import item_errors
from kcli.client.model.results import broker_errors, successes
from kcli.client.model.transactions import Transaction, TransactionListing
from kcli.clock import wall_clock_ms
from kcli.command_line.list_options import ListOptions
from kcli.commands.transactions import render, views
from kcli.commands.transactions.queries import Failed, list_ids
from kcli.commands.transactions.views import TransactionRow
from kcli.groups.plan.patterns import select_listed
from kcli.list_view import ListView, show_list
from kcli.presentation import Presentation
from kcli.report import Report
from kcli.text.joining import join_lines


class ListRequest(NamedTuple):
    """kcli selects by `names`; brokers apply `longer_than_ms`, unless it is -1, and `pattern`."""

    names: Sequence[str]
    listing: ListOptions
    longer_than_ms: int = -1
    pattern: str | None = None


def list_transactions(admin: Admin, request: ListRequest, presentation: Presentation) -> Report:
    def report(view: ListView[TransactionRow]) -> Report:
        listed, failed = list_ids(admin, request.longer_than_ms, request.pattern)
        by_id = {transaction.id: transaction for transaction in listed}
        match, advice = select_listed(request.names, [*by_id], matches_loosely=view.matches_loosely)
        selected = [by_id[name] for name in match.names]
        described = _open_transactions(admin, view, selected, failed)
        now_ms = wall_clock_ms()
        rows = view.select(TransactionRow(entry, described.get(entry.id), now_ms) for entry in selected)
        selected = [row.listed for row in rows]
        if not view.is_table:
            text = render.listing(selected)
        elif rows or not presentation.is_terminal:
            text = join_lines([*match.heading("Transactional IDs"), *view.table(rows)])
        elif request == ListRequest((), request.listing._replace(where=())):
            text = "No transactional IDs are visible to this user.\n"
        else:
            text = "No visible transactional ID matches these options.\n"
        return Report(text, render.listing_data(selected, failed), item_errors.error_lines(failed), advice=advice)

    return show_list(admin, views.TRANSACTIONS, request.listing, presentation, report)


def _open_transactions(
    admin: Admin, view: ListView[TransactionRow], listed: Sequence[TransactionListing], failed: Failed
) -> Mapping[str, Transaction]:
    """Describe the open transactions, if a column needs them. Errors go to `failed` if the user has asked for it."""
    ids = [transaction.id for transaction in listed if transaction.state not in views.CLOSED_STATES]
    if not ids or not view.needs(views.DETAILS):
        return {}
    admin.lend_connections()
    results = view.start(views.DETAILS, lambda admin: admin.describe_transactions(ids))()
    if isinstance(results, Unknown):
        return {}
    if view.is_asked(views.DETAILS):
        failed.update(broker_errors(results).items())
    return successes(results)
