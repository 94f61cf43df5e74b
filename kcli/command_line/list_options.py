"""The options that all lists share: --columns, --sort, --where and --watch. `kcli/list_view` applies them."""

import importlib
from collections.abc import Iterable
from typing import NamedTuple

import click

from kcli.command_line.connecting import Decorator, config_names, together

LIST_OPTIONS = ("--columns", "--sort", "--where", "--watch")


class ListOptions(NamedTuple):
    columns: tuple[str, ...] = ()
    sort: str | None = None
    where: tuple[str, ...] = ()
    watch: bool = False

    @property
    def is_given(self) -> bool:
        return bool(self.columns or self.sort is not None or self.where or self.watch)


def has_list_option(words: Iterable[str]) -> bool:
    return any(word.partition("=")[0] in LIST_OPTIONS for word in words)


def list_options(*listings: str, configs: str | None = None) -> Decorator:
    """Add the list options to a command.

    listings  where its `Listing`s are, as "module:NAME". They are imported only to complete the name of a column
    configs   a kind of `config_names`, if the names of such configs are columns, too
    """

    def complete(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
        before, comma, last = incomplete.rpartition(",")
        beginning = last.lstrip("+-")
        locations = (listing.partition(":") for listing in listings)
        columns = (getattr(importlib.import_module(module), name).columns for module, _, name in locations)
        names = [*dict.fromkeys(column.name for group in columns for column in group)]
        # There are too many configs to offer them all.
        names += config_names(configs)(ctx, param, beginning) if configs and beginning else []
        prefix = before + comma + last.removesuffix(beginning)
        return [prefix + name for name in names if name.startswith(beginning)]

    return together(
        click.option(
            "--columns",
            metavar="A,B",
            multiple=True,
            shell_complete=complete,
            help=f"Show these columns; +A adds one.{' Each config is a column, too.' if configs else ''}",
        ),
        click.option(
            "--sort",
            metavar="COLUMN",
            shell_complete=complete,
            help="Sort by this column, the highest figure first; -COLUMN reverses the order.",
        ),
        click.option(
            "--where",
            metavar="CONDITION",
            multiple=True,
            shell_complete=complete,
            help="Only rows that meet 'COLUMN OP VALUE', with =, !=, <, <=, > or >=; repeatable.",
        ),
        click.option("--watch", is_flag=True, help="Repeat until Ctrl-C."),
    )
