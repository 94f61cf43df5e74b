"""kcli delegation-tokens: create, renew, expire, describe delegation tokens (bin/kafka-delegation-tokens.sh).

Beyond Kafka: --dry-run; --token-id, which keeps the secret off the command line; and --describe without owners shows
all tokens that the user may see, where Kafka's tool shows none.
"""

from collections.abc import Callable

import click

from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.command_line.option_types import Duration
from kcli.command_line.options import GivenOptions
from kcli.commands.delegation_tokens import tokens
from kcli.report import Report

ACTIONS = {
    "create": options.Action("Create a token.", "tokens.create", tokens.CreateRequest, schema="create", changes=True),
    "renew": options.Action("Renew a token.", "tokens.renew", tokens.RenewRequest, schema="expiry", changes=True),
    "expire": options.Action(
        "Expire a token, now or later.",
        "tokens.expire",
        tokens.ExpireRequest,
        schema="expiry",
        changes=True,
        ignored=("renewer-principal",),
    ),
    "describe": options.Action(
        "Describe tokens.",
        "tokens.describe",
        tokens.DescribeRequest,
        schema="describe",
        ignored=("renewer-principal", "yes"),
    ),
}
EXAMPLES = """
    kcli delegation-tokens --command-config ann.properties --create --max-life-time-period -1
    kcli delegation-tokens --command-config ann.properties --describe
    kcli delegation-tokens --command-config ann.properties --renew --hmac HMAC --renew-time-period 86400000
    kcli delegation-tokens --command-config ann.properties --expire --hmac HMAC --expiry-time-period -1
"""


def check_options(given_options: GivenOptions) -> None:
    """Validate the options in the same order as kafka-delegation-tokens.sh.

    --bootstrap-server requires --command-config or --command-property; a kcli context may supply its own credentials.
    """
    if given_options.has("bootstrap-server") and not given_options.has("command-property"):
        given_options.need("command-config")
    token = "token-id" if given_options.has("token-id") else "hmac"
    for action, required in (
        ("create", ["max-life-time-period"]),
        ("renew", [token, "renew-time-period"]),
        ("expire", [token, "expiry-time-period"]),
    ):
        if given_options.has(action):
            given_options.need(*required)
    given_options.forbid("token-id", "hmac")
    given_options.reject_foreign("renewer-principal", "max-life-time-period", "hmac", "renew-time-period")


def _principals(name: str, text: str) -> Callable[[options.Body], options.Body]:
    return click.option(
        name, cls=options.OptionalValue, bare="", metavar="TYPE:NAME", multiple=True, help=f"{text}, e.g. User:ann."
    )


@click.command(
    cls=options.Tool,
    actions=ACTIONS,
    check=check_options,
    examples=EXAMPLES,
    kafka=options.KafkaTool(
        purpose="This tool helps to create, renew, expire, or describe delegation tokens.",
        foreign_option=options.ACTION_AND_OPTION,
    ),
)
@click.option(
    "--max-life-time-period",
    type=Duration("ms"),
    help="The maximum lifetime; -1: the brokers' limit.",
)
@_principals("--renewer-principal", "A principal that may renew the token")
@_principals("--owner-principal", "The owner")
@click.option("--hmac", metavar="TEXT", help="The token's HMAC.")
@click.option("--token-id", metavar="ID", help="Instead of --hmac: the id of a token that this user may describe.")
@click.option(
    "--renew-time-period",
    type=Duration("ms"),
    help="The time until expiry; -1: the brokers' default.",
)
@click.option(
    "--expiry-time-period",
    type=Duration("ms"),
    help="The time until expiry; -1: immediately.",
)
@options.dry_run
@options.connection
@options.output
@options.dispatched
def command(admin: Admin, action: options.ChosenAction) -> Report:
    """Create, renew, expire or describe delegation tokens, which are temporary credentials.

    Brokers issue them only to authenticated clients.
    """
    return action(admin)
