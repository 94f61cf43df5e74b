"""kcli delegation-tokens: create, renew, expire, describe delegation tokens (bin/kafka-delegation-tokens.sh).

Beyond Kafka: --dry-run; --token-id, which keeps the secret off the command line; and --describe without owners shows
all tokens that the user may see, where Kafka's tool shows none.
"""

import base64
import binascii
import time
from collections.abc import Callable
from typing import NamedTuple

import click

from kcli.access.plan.principals import parse_principal
from kcli.client.admin import Admin
from kcli.client.model.tokens import DelegationToken
from kcli.command_line import options
from kcli.command_line.options import GivenOptions
from kcli.commands.delegation_tokens import render
from kcli.errors import Failure
from kcli.printing import print_message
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
NOTHING_CHANGED = "Nothing was changed.\n"


class TokensRequest(NamedTuple):
    """The options of `kcli delegation-tokens`. The periods are in milliseconds."""

    max_life_time_period: int | None
    renewer_principal: tuple[str, ...]
    owner_principal: tuple[str, ...]
    hmac: str | None
    token_id: str | None
    renew_time_period: int | None
    expiry_time_period: int | None
    dry_run: bool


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
    owners = [parse_principal(text) for text in request.owner_principal if text]
    if action == "create":
        renewers = [parse_principal(text) for text in request.renewer_principal if text]
        assert request.max_life_time_period is not None
        return _create(admin, owners, renewers, request.max_life_time_period, dry_run=request.dry_run)
    if action == "describe":
        owner_text = f"owners: {render.names(owners)}" if owners else "current user."
        print_message(f"Calling describe token operation for {owner_text}", on_stdout=True)
        tokens = admin.describe_delegation_tokens(owners or None)
        return Report(render.described(tokens, _format_time), {"tokens": list(map(render.data, tokens))})
    period = request.renew_time_period if action == "renew" else request.expiry_time_period
    assert period is not None
    return _change_expiry(admin, action, request.hmac, request.token_id, period, dry_run=request.dry_run)


def _create(admin: Admin, owners: list[str], renewers: list[str], lifetime_ms: int, *, dry_run: bool) -> Report:
    parameters = f"renewers :{render.names(renewers)} , max-life-time-period :{lifetime_ms}"
    if dry_run:
        return Report(
            f"This would create a token with {parameters}\n{NOTHING_CHANGED}", {"changed": False, "token": None}
        )
    print_message(f"Calling create token operation with {parameters}", on_stdout=True)
    token = admin.create_delegation_token(owners[0] if owners else None, renewers, lifetime_ms)
    return Report(render.created(token, _format_time), {"changed": True, "token": render.data(token)})


def _change_expiry(
    admin: Admin, action: str, hmac: str | None, token_id: str | None, period_ms: int, *, dry_run: bool
) -> Report:
    """Renew or expire the token with this HMAC, or else with this id."""
    if dry_run:
        token = _find_token(admin, hmac, token_id)
        expiry = _format_time(token.expires_ms)
        text = f"This would {action} the token {token.id} of {token.owner}, which expires at {expiry}.\n"
        return Report(text + NOTHING_CHANGED, {"changed": False, "expiresMs": token.expires_ms})
    name = "renew-time-period" if action == "renew" else "expire-time-period"
    named = f"token-id :{token_id}" if hmac is None else f"hmac :{hmac}"
    print_message(f"Calling {action} token operation with {named} , {name} :{period_ms}", on_stdout=True)
    hmac = _find_token(admin, None, token_id).hmac if hmac is None else hmac
    send_request = admin.renew_delegation_token if action == "renew" else admin.expire_delegation_token
    expires_ms = send_request(_decode_hmac(hmac), period_ms)
    text = f"Completed {action} operation. New expiry date : {_format_time(expires_ms)}"
    return Report(text, {"changed": True, "expiresMs": expires_ms})


def _find_token(admin: Admin, hmac: str | None, token_id: str | None) -> DelegationToken:
    for token in admin.describe_delegation_tokens():
        if token.hmac == hmac or token.id == token_id:
            return token
    raise Failure("Delegation Token is not found on server.")


def _decode_hmac(hmac: str) -> bytes:
    try:
        return base64.b64decode(hmac, validate=True)
    except binascii.Error as error:
        raise Failure(f"--hmac {hmac} is not base64", "Take it from the column HMAC of --describe.") from error


def _format_time(ms: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M", time.localtime(ms / 1000))
