"""kcli delegation-tokens: create, renew, expire, describe delegation tokens (bin/kafka-delegation-tokens.sh).

Beyond Kafka: --dry-run; --token-id, which keeps the secret off the command line; and --describe without owners shows
all tokens that the user may see, where Kafka's tool shows none.
"""

from collections.abc import Callable

import click

from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.command_line.options import GivenOptions
from kcli.commands.delegation_tokens.tokens import TokensRequest, manage_tokens
from kcli.report import Report

ACTIONS = {
    "create": options.Action(
        "Create a token.", {"max-life-time-period", "renewer-principal", "owner-principal", "dry-run", "yes"}
    ),
    "renew": options.Action("Renew a token.", {"hmac", "token-id", "renew-time-period", "dry-run", "yes"}),
    "expire": options.Action(
        "Expire a token, now or later.", {"hmac", "token-id", "expiry-time-period", "dry-run", "yes"}
    ),
    "describe": options.Action("Describe tokens.", {"owner-principal"}),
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
    given_options.forbid("token-id", "hmac", "create", "describe")
    given_options.forbid("create", "hmac", "renew-time-period", "expiry-time-period")
    given_options.forbid("renew", "renewer-principal", "max-life-time-period", "expiry-time-period", "owner-principal")
    given_options.forbid("expire", "max-life-time-period", "renew-time-period", "owner-principal")
    given_options.forbid("describe", "renew-time-period", "max-life-time-period", "hmac", "expiry-time-period")


def _principals(name: str, text: str) -> Callable[[options.Body], options.Body]:
    return click.option(
        name, cls=options.OptionalValue, bare="", metavar="TYPE:NAME", multiple=True, help=f"{text}, e.g. User:ann."
    )


@click.command(
    cls=options.Tool,
    actions=ACTIONS,
    check=check_options,
    examples=EXAMPLES,
    kafka=options.KafkaTool(purpose="This tool helps to create, renew, expire, or describe delegation tokens."),
)
@click.option(
    "--max-life-time-period",
    type=options.LONG,
    metavar="MS",
    help="With --create: the maximum lifetime; -1: the brokers' limit.",
)
@_principals("--renewer-principal", "With --create: a principal that may renew the token")
@_principals("--owner-principal", "The owner")
@click.option("--hmac", metavar="TEXT", help="With --renew, --expire: the token's HMAC.")
@click.option("--token-id", metavar="ID", help="Instead of --hmac: the id of a token that this user may describe.")
@click.option(
    "--renew-time-period",
    type=options.LONG,
    metavar="MS",
    help="With --renew: the time until expiry; -1: the brokers' default.",
)
@click.option(
    "--expiry-time-period",
    type=options.LONG,
    metavar="MS",
    help="With --expire: the time until expiry; -1: immediately.",
)
@options.dry_run
@options.connection
@options.output
@options.gathered(request=TokensRequest)
def command(admin: Admin, action: str, request: TokensRequest) -> Report:
    """Create, renew, expire or describe delegation tokens, which are temporary credentials.

    Brokers issue them only to authenticated clients.
    """
    return manage_tokens(admin, action, request)
