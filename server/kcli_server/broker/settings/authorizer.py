"""The authorizer that a node's settings configure.

Source: KIP-11, KIP-801.
"""

from collections.abc import Callable

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.authorization.request_authorizer import RequestAuthorizer
from kcli_server.config import NodeConfig
from kcli_server.metadata.image import Image


def configured_authorizer(config: NodeConfig, image: Callable[[], Image]) -> RequestAuthorizer | None:
    """None: no authorizer is configured, and everything is allowed."""
    if not config.word("authorizer.class.name"):
        return None
    return RequestAuthorizer(
        image,
        (name.strip() for name in config.static.get("super.users", "").split(";") if name.strip()),
        otherwise=config.static.get("allow.everyone.if.no.acl.found", "").strip().lower() == "true",
        creates_topics=config.flag("auto.create.topics.enable"),
    )


def require_authorizer(authorizer: RequestAuthorizer | None, message: str = "No Authorizer is configured.") -> None:
    """Check that there is an authorizer, without which ACLs have no effect. Raises Rejected."""
    if authorizer is None:
        raise Rejected(ErrorCode.SECURITY_DISABLED, message)
