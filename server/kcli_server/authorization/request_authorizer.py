"""RequestAuthorizer: checks requests against the current ACLs."""

from collections.abc import Callable, Iterable
from typing import Any

from kcli_protocol.acls import Operation, Resource
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import Rejected
from kcli_server.authorization.access_check import AccessCheck
from kcli_server.authorization.filtered_request import AuthorizationRule, FilteredRequest
from kcli_server.metadata.authorizer import StandardAuthorizer
from kcli_server.metadata.image import Image


class RequestAuthorizer:
    def __init__(
        self, image: Callable[[], Image], super_users: Iterable[str], *, otherwise: bool, creates_topics: bool
    ) -> None:
        """Create an authorizer that checks requests against the ACLs in the current metadata image.

        `otherwise` is allow.everyone.if.no.acl.found, and `creates_topics` is auto.create.topics.enable.
        """
        self._image = image
        self._super_users = frozenset(super_users)
        self._otherwise = otherwise
        self._creates_topics = creates_topics
        self._acls: object = None  # the ACLs that `_authorizer` was built from
        self._authorizer = StandardAuthorizer((), self._super_users)

    def authorizer(self) -> StandardAuthorizer:
        """Return the authorizer for the current ACLs. Until metadata is loaded, it allows only super users."""
        image = self._image()
        if image.acls is not self._acls and image.offset >= 0:
            self._acls = image.acls
            self._authorizer = StandardAuthorizer(image.acls.values(), self._super_users, otherwise=self._otherwise)
        return self._authorizer

    def filter_request(
        self, rule: AuthorizationRule, principal: str, host: str, api_key: int, version: int, api: str, request: Any
    ) -> FilteredRequest | None:
        """Apply an authorization rule.

        Returns None if the request passes unchanged; raises Rejected to deny all of it.
        """
        return rule(self._access_check(principal, host, api_key, version, api), request)

    def passes_unchanged(
        self, rule: AuthorizationRule, principal: str, host: str, api_key: int, version: int, api: str, request: Any
    ) -> bool:
        try:
            return rule(self._access_check(principal, host, api_key, version, api, silent=True), request) is None
        except Rejected:
            return False

    def can_read_topic(self, principal: str, host: str, api_key: int, version: int, api: str, topic: str) -> bool:
        """Return whether the client has READ on a topic.

        For topics of a fetch or share session that the request does not list.
        """
        return self._access_check(principal, host, api_key, version, api).authorize(
            Operation.READ, Resource.TOPIC, topic
        )

    def topic_visibility(self, principal: str, host: str) -> Callable[[str], bool]:
        """Return a predicate for whether the client may describe a topic that matches its regular expression."""
        authorizer = self.authorizer()
        return lambda topic: authorizer.allows(principal, host, Operation.DESCRIBE, Resource.TOPIC, topic)

    def topics_not_creatable(self, principal: str, host: str, topics: Iterable[str]) -> list[str]:
        """The topics that a client may not create."""
        access = self._access_check(principal, host, ApiKey.CREATE_TOPICS, 0, "CreateTopics")
        if access.allows_on_cluster(Operation.CREATE):
            return []
        return [name for name in topics if not access.authorize(Operation.CREATE, Resource.TOPIC, name)]

    def _access_check(
        self, principal: str, host: str, api_key: int, version: int, api: str, *, silent: bool = False
    ) -> AccessCheck:
        return AccessCheck(
            self.authorizer(),
            self._image(),
            principal,
            host,
            api_key=api_key,
            api_version=version,
            api_name=api,
            creates_topics=self._creates_topics,
            silent=silent,
        )
