"""Creates the authorizer from a node's configs.

Source: KIP-11, KIP-801.
"""

from collections.abc import Callable

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.authorization.request_authorizer import RequestAuthorizer
from kcli_server.config import NodeConfig
from kcli_server.metadata.image import Image


def configured_authorizer(config: NodeConfig, image: Callable[[], Image]) -> RequestAuthorizer | None:
    """Create the authorizer, or return None if none is configured, so that everything is allowed."""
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
