"""kcli delegation-tokens: create, renew, expire and describe tokens."""

import base64
import binascii
from typing import NamedTuple

from kcli.access.plan.principals import parse_principal
from kcli.changes.outcomes import UNKNOWN_NOTE
from kcli.client.admin import Admin
from kcli.client.model.tokens import DelegationToken
from kcli.command_line import options
from kcli.commands.delegation_tokens import render
from kcli.errors import Failure, RepeatRejected
from kcli.presentation import Presentation
from kcli.printing import print_message
from kcli.report import Report
from kcli.system.local_time import local_time

NOTHING_CHANGED = "Nothing was changed.\n"


class CreateRequest(NamedTuple):
    max_life_time_period: int
    renewer_principal: tuple[str, ...]
    owner_principal: tuple[str, ...]
    dry_run: bool


class RenewRequest(NamedTuple):
    hmac: str | None
    token_id: str | None
    renew_time_period: int
    dry_run: bool


class ExpireRequest(NamedTuple):
    hmac: str | None
    token_id: str | None
    expiry_time_period: int
    dry_run: bool


class DescribeRequest(NamedTuple):
    owner_principal: tuple[str, ...]


def describe(admin: Admin, request: DescribeRequest, presentation: Presentation) -> Report:
    owners = [parse_principal(text) for text in request.owner_principal if text]
    owner_text = f"owners: {render.names(owners)}" if owners else "current user."
    print_message(f"Calling describe token operation for {owner_text}", on_stdout=True)
    tokens = admin.describe_delegation_tokens(owners or None)
    return Report(render.described(tokens, _format_time), {"tokens": list(map(render.data, tokens))})


def renew(admin: Admin, request: RenewRequest, presentation: Presentation) -> Report:
    return _change_expiry(admin, "renew", request, request.renew_time_period)


def expire(admin: Admin, request: ExpireRequest, presentation: Presentation) -> Report:
    return _change_expiry(admin, "expire", request, request.expiry_time_period)


def create(admin: Admin, request: CreateRequest, presentation: Presentation) -> Report:
    owners = [parse_principal(text) for text in request.owner_principal if text]
    renewers = [parse_principal(text) for text in request.renewer_principal if text]
    lifetime_ms = request.max_life_time_period
    parameters = f"renewers :{render.names(renewers)} , max-life-time-period :{lifetime_ms}"
    if request.dry_run:
        return Report(
            f"This would create a token with {parameters}\n{NOTHING_CHANGED}", {"changed": False, "token": None}
        )
    print_message(f"Calling create token operation with {parameters}", on_stdout=True)
    token = admin.create_delegation_token(owners[0] if owners else None, renewers, lifetime_ms)
    return Report(render.created(token, _format_time), {"changed": True, "token": render.data(token)})


def _change_expiry(admin: Admin, action: str, request: RenewRequest | ExpireRequest, period_ms: int) -> Report:
    """Renew or expire the token with the request's HMAC, or else with its id."""
    hmac = request.hmac
    token_id = request.token_id
    if request.dry_run:
        token = _find_token(admin, hmac, token_id)
        expiry = _format_time(token.expires_ms)
        text = f"This would {action} the token {token.id} of {token.owner}, which expires at {expiry}.\n"
        return Report(text + NOTHING_CHANGED, {"changed": False, "expiresMs": token.expires_ms})
    name = "renew-time-period" if action == "renew" else "expire-time-period"
    named = f"token-id :{token_id}" if hmac is None else f"hmac :{hmac}"
    print_message(f"Calling {action} token operation with {named} , {name} :{period_ms}", on_stdout=True)
    hmac = _find_token(admin, None, token_id).hmac if hmac is None else hmac
    send_request = admin.renew_delegation_token if action == "renew" else admin.expire_delegation_token
    try:
        expires_ms = send_request(_decode_hmac(hmac), period_ms)
    except RepeatRejected:
        print_message(UNKNOWN_NOTE)
        options.report_uncertain_outcome()
        raise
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
    year, month, day, hour, minute, *_ = local_time(ms / 1000)
    return f"{year}-{month:02}-{day:02}T{hour:02}:{minute:02}"
