"""ListenerSecurity: how clients authenticate to this node's listeners, and how this node authenticates to other nodes.

Keystores and truststores can change while the node runs. New connections use the new stores, and existing connections
keep the old. A store that cannot be used is ignored. Source: KIP-103, KIP-226 (dynamic keystores).
"""

import logging
import ssl
from collections.abc import Callable, Mapping
from functools import partial

from kcli_security import scram, tls
from kcli_security.security_error import SecurityError
from kcli_server.config import NodeConfig
from kcli_server.model.configs.dynamic import KEY_STORES
from kcli_server.model.configs.effective import BrokerConfig
from kcli_server.model.features import VERIFIED_CLAIMS_SINCE
from kcli_server.model.listener_config import Listener
from kcli_server.net.authenticated_network import AuthenticatedNetwork
from kcli_server.ports import Network
from kcli_server.security import certificate_renewal
from kcli_server.security.listener_access import (
    ListenerAccess,
    configs_of,
    listener_access,
    node_credentials,
    unverified_claims,
)

logger = logging.getLogger(__name__)
BETWEEN_BROKERS = "sasl.mechanism.inter.broker.protocol"
TO_CONTROLLERS = "sasl.mechanism.controller.protocol"


class ListenerSecurity:
    """The TLS contexts and authentication configs of a node's listeners.

    Raises SecurityError if a config, or a store that it refers to, cannot be used.
    """

    def __init__(self, config: NodeConfig, network: Network) -> None:
        self._config = config
        self._network = network
        self._access = {
            listener.name: listener_access(config.static, listener)
            for listener in config.listeners
            if listener.protocol != "PLAINTEXT"
        }
        self._contexts = {name: listener.tls for name, listener in self._access.items() if listener.tls is not None}
        self._changes: Mapping[str, str] = {}
        self._check_controllers()
        self._check_mechanism()
        if open_listeners := [
            str(listener) for listener in config.listeners if not listener.of_this_machine and self._is_open(listener)
        ]:
            message = (
                "anyone who can reach %s can use it anonymously: it requires neither SASL authentication nor a client "
                "certificate"
            )
            logger.warning(message, ", ".join(open_listeners))
        self.to_controllers = self._network_to(config.controller_listener_names[0], TO_CONTROLLERS)
        try:
            self.between_brokers = self._network_to(config.inter_broker_listener_name, BETWEEN_BROKERS)
        except SecurityError as error:
            if config.is_broker:
                raise
            logger.info("this controller sends no requests to brokers: %s", error.message)
            self.between_brokers = network

    def _is_open(self, listener: Listener) -> bool:
        access = self._access.get(listener.name)
        with_certificate = access is not None and access.tls is not None and access.tls.verify_mode is ssl.CERT_REQUIRED
        return access is None or not (access.mechanisms or with_certificate)

    def check_token_claims(self, metadata_version: int) -> None:
        """Fail the startup if a listener would not check audience and issuer of signed tokens. Raises SecurityError.

        Older clusters ran with such configs, and must be able to update their nodes: they only get a warning.
        """
        problems = [
            f"Listener {listener.name}: {message}"
            for listener in self._config.listeners
            for message in unverified_claims(self._config.static, listener)
        ]
        if problems and metadata_version >= VERIFIED_CLAIMS_SINCE:
            raise SecurityError("\n".join(problems))
        for problem in problems:
            logger.warning("%s This node will not start without that once metadata.version is 4.4.", problem)

    def access(self, listener: str) -> ListenerAccess | None:
        """Return how clients authenticate to a listener, or None if all its clients are anonymous."""
        return self._access.get(listener)

    def context(self, listener: str) -> Callable[[], ssl.SSLContext] | None:
        """Return a function that supplies the TLS context for the listener's next connection, or None without TLS."""
        return partial(self._contexts.__getitem__, listener) if listener in self._contexts else None

    def reload_stores(self, config: BrokerConfig) -> None:
        """Reload the keystores and truststores, even if their paths are unchanged: a file may have new content."""
        changes = {name: text for name, text in config.dynamic.items() if name.endswith(tuple(KEY_STORES))}
        if not changes and not self._changes:
            return
        self._changes = changes
        for listener in self._config.listeners:
            if listener.name in self._contexts:
                try:
                    self._contexts[listener.name] = self._new_context(listener, changes)
                except SecurityError as error:
                    logger.error("Listener %s keeps its certificate: %s", listener.name, error.message)

    def check_stores(self, configs: Mapping[str, str]) -> None:
        """Check that every TLS listener can use these dynamic configs. Raises SecurityError."""
        for listener in self._config.listeners:
            if listener.name in self._contexts:
                self._new_context(listener, configs)

    def _new_context(self, listener: Listener, configs: Mapping[str, str]) -> tls.ServerContext:
        """Create a listener's TLS context with changed configs.

        Raises SecurityError if a store cannot be read, or if the certificate's names differ from the current
        certificate's.
        """
        security_configs = configs_of({**self._config.static, **configs}, listener)
        context = tls.server_context(security_configs)
        certificate_renewal.check(self._contexts[listener.name].chain, context.chain, security_configs)
        return context

    def _check_controllers(self) -> None:
        """Reject SCRAM between controllers.

        SCRAM credentials are in the metadata log, which is readable only after an election.
        """
        config = self._config
        mechanism = self._config.word(TO_CONTROLLERS)
        has_peers = max(len(config.voters), len(config.bootstrap_servers)) > 1
        sasl = config.protocols.get(config.controller_listener_names[0], "PLAINTEXT").startswith("SASL")
        if config.is_controller and has_peers and sasl and mechanism in scram.MECHANISMS:
            raise SecurityError(
                f"{TO_CONTROLLERS}={mechanism}: controllers cannot authenticate to one another with SCRAM, because "
                "credentials are unavailable until they have elected a leader",
                "Use PLAIN for the controllers' listener, or SSL with client certificates.",
            )

    def _check_mechanism(self) -> None:
        """Raise SecurityError unless the inter-broker listener accepts the SASL mechanism that brokers use."""
        listener = self._config.inter_broker_listener_name
        mechanism = self._config.word(BETWEEN_BROKERS)
        access = self._access.get(listener)
        if access is not None and access.mechanisms and mechanism not in access.mechanisms:
            raise SecurityError(
                f"{BETWEEN_BROKERS} must be included in sasl.enabled.mechanisms when SASL is used for inter-broker "
                "communication",
                f"Listener {listener} supports {', '.join(access.mechanisms)}, but not {mechanism}.",
            )

    def _network_to(self, listener: str, mechanism_config: str) -> Network:
        protocol = self._config.protocols.get(listener, "PLAINTEXT")
        if protocol == "PLAINTEXT":
            return self._network
        return AuthenticatedNetwork(
            self._network, node_credentials(self._config.static, Listener(listener, "", 0, protocol), mechanism_config)
        )
