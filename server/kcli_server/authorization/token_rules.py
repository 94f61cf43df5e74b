"""Authorization rules for delegation tokens: who may create or describe the tokens of other users.

The owner of a token decides who may renew it.
Source: KIP-48, KIP-373.
"""

from typing import Any

from kcli_protocol.acls import Operation, Resource
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.authorization.access_check import AccessCheck
from kcli_server.authorization.filtered_request import FilteredRequest, keep_visible_entries


def create_token(access: AccessCheck, request: Any) -> None:
    owner = f"{request.owner_principal_type}:{request.owner_principal_name}"
    if not request.owner_principal_name or owner == access.principal:
        return
    if not access.authorize(Operation.CREATE_TOKENS, Resource.USER, owner):
        raise Rejected(ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED)


def describe_tokens(access: AccessCheck, request: Any) -> FilteredRequest:
    def is_visible(token: Any) -> bool:
        principals = {f"{user.principal_type}:{user.principal_name}" for user in (token, *token.renewers)}
        if access.principal in principals:
            return True
        owner = f"{token.principal_type}:{token.principal_name}"
        return access.allows(Operation.DESCRIBE, Resource.DELEGATION_TOKEN, token.token_id) or access.allows(
            Operation.DESCRIBE_TOKENS, Resource.USER, owner
        )

    return FilteredRequest(request, keep_visible_entries("tokens", is_visible))
