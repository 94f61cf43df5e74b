"""The configuration of a node: its server.properties, parsed and checked at the start.

An invalid value is an error with file and line, and so is a contradiction between two configs. An unknown name is a
warning. A config of Kafka that has no effect here is a notice.

Source: KIP-500 (process.roles), KIP-103 and KIP-291 (listeners), KIP-595 and KIP-853 (the quorum).
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import field, replace

from kcli_protocol import config_providers, properties
from kcli_protocol.addresses import parse_address
from kcli_protocol.config_providers import ValueSources
from kcli_protocol.errors import Rejected
from kcli_protocol.ids import NodeId
from kcli_protocol.values import value_class
from kcli_server.model.configs.broker import BROKER
from kcli_server.model.configs.broker_replication import REPLICA_SELECTORS
from kcli_server.model.configs.definition import REQUIRED, Type, Value, parse
from kcli_server.model.configs.effective import BrokerConfig, default_of, log_defaults
from kcli_server.model.configs.group_bounds import contradictions
from kcli_server.model.connection_overrides import OVERRIDES, names, overrides
from kcli_server.model.listener_config import BadConfig, Listener, resolve
from kcli_server.model.zookeeper_advice import kraft_advice

BROKER_ROLE = "broker"
CONTROLLER_ROLE = "controller"
# Configs that can be set for individual listeners.
PER_LISTENER_PREFIXES = (
    "max.connections",
    "max.connection.creation.rate",
    "connections.max.reauth.ms",
    "ssl.",
    "sasl.",
)

STANDARD_AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
SUPER_USERS = "super.users"
AUTHORIZER_CONFIGS = (SUPER_USERS, "allow.everyone.if.no.acl.found")  # only the authorizer reads them
ZOOKEEPER_AUTHORIZERS = ("kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer")
# Configs for plugin classes that can reject client requests, and the consequence of running without each.
GUARDS = {
    "authorizer.class.name": "all clients have all permissions",
    "create.topic.policy.class.name": "no policy checks new topics",
    "alter.config.policy.class.name": "no policy checks config changes",
    "client.quota.callback.class": "the quotas that `kcli configs` shows apply",
}

PATTERNS = ("ssl.principal.mapping.rules", "sasl.kerberos.principal.to.local.rules")
_LOST_BACKSLASH = re.compile(r"(?<!\\)(?:\\\\)*\\([^\\tnrfu\s])")
_PROVIDED = re.compile(r"\$\{[^}:]*:[^}]*\}")

ZSTD = 4  # the last codec, by number


class ConfigError(Exception):
    """The configuration cannot be used. The message is for the user, with one line for each problem."""


@value_class
class Voter:
    node_id: NodeId
    host: str
    port: int


@value_class
class NodeConfig:
    """The configuration of a node. number(), flag(), word() and words() return configs without an attribute here."""

    path: str
    node_id: NodeId
    process_roles: frozenset[str]
    listeners: tuple[Listener, ...]
    advertised_listeners: tuple[Listener, ...]
    controller_listener_names: tuple[str, ...]
    inter_broker_listener_name: str
    voters: tuple[Voter, ...]
    bootstrap_servers: tuple[tuple[str, int], ...]
    log_dirs: tuple[str, ...]
    metadata_log_dir: str
    rack: str | None
    values: Mapping[str, Value] = field(repr=False)
    static: Mapping[str, str] = field(repr=False)
    warnings: tuple[str, ...] = ()
    notices: tuple[str, ...] = ()
    protocols: Mapping[str, str] = field(default_factory=dict)

    @property
    def is_broker(self) -> bool:
        return BROKER_ROLE in self.process_roles

    @property
    def is_controller(self) -> bool:
        return CONTROLLER_ROLE in self.process_roles

    @property
    def configs(self) -> BrokerConfig:
        """Return the static broker configs from server.properties, without the dynamic overrides."""
        return BrokerConfig(self.static)

    def listener(self, name: str) -> Listener | None:
        return next((listener for listener in self.listeners if listener.name == name), None)

    def number(self, name: str) -> int:
        value = self.values[name]
        assert isinstance(value, int), name
        return value

    def flag(self, name: str) -> bool:
        value = self.values[name]
        assert isinstance(value, bool), name
        return value

    def word(self, name: str) -> str:
        value = self.values[name]
        assert isinstance(value, str), name
        return value

    def words(self, name: str) -> tuple[str, ...]:
        value = self.values[name]
        assert isinstance(value, tuple), name
        return value


def load(
    text: str | bytes,
    path: str,
    overrides: Mapping[str, str] | None = None,
    places: ValueSources | None = None,
    *,
    override_option: str = "--override",
) -> NodeConfig:
    """Parse a properties file, given as text or bytes, and apply `--override` values.

    places           where config providers look for values; None: there are no providers
    override_option  the option that error messages give as the source of an override

    Raises ConfigError, with all invalid values, or else with the first contradiction between configs.
    """
    configs, encoding_note = _read_user_values(text, path, overrides or {}, places, override_option)
    config = _ConfigValidator(path, configs, _values(path, configs)).config()
    return config if encoding_note is None else replace(config, warnings=(encoding_note, *config.warnings))


def check_together(config: NodeConfig, texts: Mapping[str, str]) -> None:
    """Check that a node could start with the configs `texts` instead of its current ones.

    Raises BadConfig or ConfigError.
    """
    user_values = {name: _UserValue(text, name) for name, text in texts.items()}
    _ConfigValidator(config.path, user_values, _values(config.path, user_values)).checked()


@value_class
class _UserValue:
    """A config value that the user has set in server.properties or with --override.

    where     `server.properties:12` or `--override name=value`
    repeats   whether the value was a list with duplicates, which are removed, as in Kafka
    lost      for a regex config: the character after a single backslash, which the properties format drops
    is_alias  whether it was set by another name: node.id and broker.id are the same
    """

    value: str
    where: str
    repeats: bool = False
    lost: str = ""
    is_alias: bool = False

    @property
    def is_quoted(self) -> bool:
        """Return whether the config value is enclosed in quotes, which a properties file does not strip."""
        return len(self.value) > 1 and self.value[0] == self.value[-1] and self.value[0] in "\"'"


def _read_user_values(
    text: str | bytes, path: str, overrides: Mapping[str, str], places: ValueSources | None, override_option: str
) -> tuple[dict[str, _UserValue], str | None]:
    """Return the user's configs by name, and a note about the file's encoding if that is ambiguous."""
    try:
        entries = properties.parse(text)
    except properties.BadProperties as broken:
        raise ConfigError(f"{path}:{broken.line}: {broken}") from None
    lines = (text if isinstance(text, str) else text.decode("latin-1")).split("\n")
    user_values = {
        entry.name: _UserValue(
            entry.value,
            f"{path}:{entry.line}",
            lost=_lost_backslash(entry, lines) if entry.name.endswith(PATTERNS) else "",
        )
        for entry in entries
    }
    user_values |= {name: _UserValue(value, f"{override_option} {name}={value}") for name, value in overrides.items()}
    if places is not None:
        try:
            resolved = config_providers.resolve_values(
                {name: config.value for name, config in user_values.items()}, places
            )
        except config_providers.BadProvider as bad:
            raise ConfigError(f"{user_values[bad.config].where}: {bad}") from None
        user_values = {name: replace(user_values[name], value=value) for name, value in resolved.items()}
    for name, config in user_values.items():
        if name in BROKER and BROKER[name].type is Type.LIST:
            parts = [part.strip() for part in config.value.split(",")]
            if len(set(parts)) < len(parts):
                user_values[name] = _UserValue(",".join(dict.fromkeys(parts)), config.where, repeats=True)
    for new, old in (("node.id", "broker.id"), ("broker.id", "node.id")):
        if old in user_values and new not in user_values:
            user_values[new] = replace(user_values[old], is_alias=True)
    return user_values, properties.encoding_note(entries, path)


def _lost_backslash(entry: properties.Property, lines: Sequence[str]) -> str:
    backslash = _LOST_BACKSLASH.search(lines[entry.line - 1])
    return backslash[1] if backslash else ""


def _values(path: str, user_values: Mapping[str, _UserValue]) -> dict[str, Value]:
    """The value of every config, set or default. Raises ConfigError with a line for each invalid value."""
    errors: list[tuple[int, str]] = []  # with their positions in the file
    position = {name: at for at, name in enumerate(user_values)}
    values: dict[str, Value] = {}
    for name, config in BROKER.items():
        user_value = user_values.get(name)
        if user_value is None and config.default is REQUIRED:
            errors.append((-1, f'{path}: Missing required configuration "{name}" which has no default value.'))
            continue
        try:
            values[name] = default_of(config) if user_value is None else parse(config, user_value.value)
        except Rejected as error:
            assert user_value is not None, name
            if not user_value.is_alias:
                hint = ". Write values without quotes" if user_value.is_quoted else ""
                errors.append((position[name], f"{user_value.where}: {error.message}{hint}"))
    for name, user_value in user_values.items():
        if name == "config.providers" and user_value.value.strip():
            errors.append(
                (
                    position[name],
                    f"{user_value.where}: config providers are not supported; write the values themselves",
                )
            )
        elif _PROVIDED.search(user_value.value):
            message = f"{user_value.where}: {name} takes its value from a provider that is not in config.providers"
            errors.append((position[name], message))
    if errors:
        if "zookeeper.connect" in user_values and "process.roles" not in user_values:
            missing = f'{path}: Missing required configuration "process.roles" which has no default value.'
            old = f"{user_values['zookeeper.connect'].where}: zookeeper.connect was removed with ZooKeeper."
            advice = kraft_advice({name: config.value for name, config in user_values.items()})
            raise ConfigError(f"{missing}\n{old}\n{advice}")
        raise ConfigError("\n".join(message for _, message in sorted(errors)))
    return values


class _ConfigValidator:
    """Checks the constraints between configs. Each error names the config that violates a constraint."""

    def __init__(self, path: str, given: Mapping[str, _UserValue], values: Mapping[str, Value]) -> None:
        self.path = path
        self.given = given
        self.values = values
        self.roles = frozenset(self.words("process.roles"))

    def words(self, name: str) -> tuple[str, ...]:
        value = self.values[name]
        return value if isinstance(value, tuple) else ()

    def number(self, name: str) -> int:
        value = self.values[name]
        assert isinstance(value, int), name
        return value

    def word(self, name: str) -> str | None:
        value = self.values[name]
        return value if isinstance(value, str) else None

    def require(self, name: str, holds: bool, message: str) -> None:
        if not holds:
            raise BadConfig(name, message)

    def config(self) -> NodeConfig:
        try:
            return self.checked()
        except BadConfig as error:
            where = self.given[error.name].where if error.name in self.given else self.path
            raise ConfigError(f"{where}: {error}") from None

    def checked(self) -> NodeConfig:
        is_same = self.number("broker.id") in (-1, self.number("node.id"))
        self.require(
            "broker.id",
            is_same,
            "`node.id` and `broker.id` must be set to the same value. `broker.id` is deprecated, please use `node.id` "
            "instead.",
        )
        self.check_guards()
        voters = self.voters()
        is_broker = BROKER_ROLE in self.roles
        is_controller = CONTROLLER_ROLE in self.roles
        listeners = resolve(self.values, self.given, broker=is_broker, controller=is_controller)
        self.check_numbers()
        self.check_overrides()
        selector = self.word("replica.selector.class")
        known = f"replica.selector.class must name one of: {', '.join(REPLICA_SELECTORS)}"
        self.require("replica.selector.class", selector is None or selector in REPLICA_SELECTORS, known)
        dirs = self.log_dirs()
        servers = (parse_address(server) for server in self.words("controller.quorum.bootstrap.servers"))
        return NodeConfig(
            path=self.path,
            node_id=NodeId(self.number("node.id")),
            process_roles=self.roles,
            listeners=listeners.own,
            advertised_listeners=listeners.advertised,
            controller_listener_names=listeners.controllers,
            inter_broker_listener_name=listeners.inter_broker,
            voters=voters,
            bootstrap_servers=tuple(server for server in servers if server is not None),
            log_dirs=dirs,
            metadata_log_dir=self.word("metadata.log.dir") or dirs[0],
            rack=self.word("broker.rack"),
            values=self.values,
            static={name: config.value for name, config in self.given.items() if knows(name)},
            warnings=tuple(self.warnings()),
            notices=tuple(self.notices()),
            protocols=listeners.protocols,
        )

    def voters(self) -> tuple[Voter, ...]:
        name = "controller.quorum.voters"
        voters = []
        for text in self.words(name):
            voter, _, address = text.partition("@")
            host_port = parse_address(address)
            assert host_port is not None, text
            voters.append(Voter(NodeId(int(voter)), *host_port))
        self.require(
            name,
            bool(voters or self.words("controller.quorum.bootstrap.servers")),
            "If using process.roles, either controller.quorum.bootstrap.servers must contain the set of bootstrap "
            "controllers or controller.quorum.voters must contain a parseable set of controllers.",
        )
        ids = [voter.node_id for voter in voters]
        self.require(name, len(set(ids)) == len(ids), f"{name} lists a voter twice.")
        node = self.number("node.id")
        names = f"{name}=Set({', '.join(map(str, ids))})"
        if voters and CONTROLLER_ROLE in self.roles:
            role = "contains the 'controller'"
            rule = "must be"
            holds = node in ids
        else:
            role = "contains just the 'broker'"
            rule = "must not be"
            holds = node not in ids
        self.require(
            name,
            holds,
            f"If process.roles {role} role, the node id {node} {rule} included in the set of voters {names}",
        )
        return tuple(voters)

    def check_guards(self) -> None:
        """Fail startup if a configured authorizer or policy class cannot be loaded.

        The user relies on the checks of that class.
        """
        for name, without in GUARDS.items():
            class_name = self.word(name)
            message = f"{name}: {class_name} cannot be loaded here. If you remove this line, {without}."
            if name == "authorizer.class.name":
                what = "needs ZooKeeper" if class_name in ZOOKEEPER_AUTHORIZERS else "cannot be loaded here"
                message = (
                    f"{name}: {class_name} {what}. {STANDARD_AUTHORIZER} does the same, with the same configs. "
                    "Without an authorizer, all clients have all permissions."
                )
            self.require(name, not class_name or class_name == STANDARD_AUTHORIZER, message)

    def check_overrides(self) -> None:
        try:
            overrides(self.word(OVERRIDES) or "")
        except ValueError as bad:
            raise BadConfig(OVERRIDES, str(bad)) from None

    def log_dirs(self) -> tuple[str, ...]:
        for name in ("log.dirs", "log.dir", "metadata.log.dir"):
            quoted = name in self.given and self.given[name].is_quoted
            self.require(name, not quoted, f"{name} begins with a quote. Write values without quotes.")
        dirs = self.words("log.dirs") or self.words("log.dir")
        missing = [
            directory for directory in self.words("cordoned.log.dirs") if directory not in dirs and directory != "*"
        ]
        self.require(
            "cordoned.log.dirs",
            not missing,
            "All entries in cordoned.log.dirs must be present in log.dirs or log.dir. "
            f"Missing entries : {', '.join(missing)}",
        )
        return dirs

    def check_numbers(self) -> None:
        """Check the constraints between numeric configs. The error messages are Kafka's."""
        log = log_defaults(
            BrokerConfig({name: user_value.value for name, user_value in self.given.items() if name in BROKER})
        )
        wait = "replica.fetch.wait.max.ms"
        lag = "replica.lag.time.max.ms"
        queued = "queued.max.request.bytes"
        largest = "socket.request.max.bytes"
        dedupe = "log.cleaner.dedupe.buffer.size"
        cleaners = "log.cleaner.threads"
        delay = "connection.failed.authentication.delay.ms"
        idle = "connections.max.idle.ms"
        protocols = "group.coordinator.rebalance.protocols"
        unit = next((name for name in ("ms", "minutes", "hours") if f"log.retention.{name}" in self.given), "ms")
        for name, holds, message in (
            (f"log.retention.{unit}", log.retention_ms != 0,
             "log.retention.ms must be unlimited (-1) or, greater than or equal to 1"),
            ("log.roll.ms", log.segment_ms >= 1, "log.roll.ms must be greater than or equal to 1"),
            ("log.roll.jitter.ms", log.segment_jitter_ms >= 0,
             "log.roll.jitter.ms must be greater than or equal to 0"),
            ("log.cleaner.min.compaction.lag.ms", log.min_compaction_lag_ms <= log.max_compaction_lag_ms,
             f"conflict topic config setting min.compaction.lag.ms ({log.min_compaction_lag_ms}) > "
             f"max.compaction.lag.ms ({log.max_compaction_lag_ms})"),
            (dedupe, self.number(dedupe) // (self.number(cleaners) or 1) > 1 << 20,
             f"{dedupe} must be at least 1MB per cleaner thread."),
            (queued, self.number(queued) <= 0 or self.number(queued) >= self.number(largest),
             f"{queued} must be larger or equal to {largest}"),
            (wait, self.number(wait) <= self.number("replica.socket.timeout.ms"),
             f"replica.socket.timeout.ms should always be at least {wait} to prevent unnecessary socket timeouts"),
            (wait, self.number(wait) <= self.number(lag),
             f"{wait} should always be less than or equal to {lag} to prevent frequent changes in ISR"),
            ("max.connections.per.ip",
             bool(self.number("max.connections.per.ip") or self.word("max.connections.per.ip.overrides")),
             "max.connections.per.ip can be set to zero only if max.connections.per.ip.overrides property is set."),
            (delay, self.number(idle) < 0 or self.number(delay) < self.number(idle),
             f"{delay}={self.number(delay)} should always be less than {idle}={self.number(idle)} to prevent failed "
             "authentication responses from timing out"),
            (protocols, "classic" in self.words(protocols), "Disabling the 'classic' protocol is not supported."),
            *((SUPER_USERS, ":" in user, f"expected a string in format principalType:principalName but got {user}")
              for user in self._super_users()),
            *((name, 0 <= self.number(name) <= ZSTD, f"Unknown compression type id: {self.number(name)}")
              for name in ("offsets.topic.compression.codec", "share.coordinator.state.topic.compression.codec")),
        ):  # fmt: skip
            self.require(name, holds, message)
        for contradiction in contradictions(self.number):
            raise BadConfig(
                next(filter(self.given.__contains__, contradiction.names), contradiction.names[0]),
                contradiction.message,
            )

    def _super_users(self) -> list[str]:
        """The super users as the authorizer reads them; empty without an authorizer."""
        user_value = self.given.get(SUPER_USERS) if self.word("authorizer.class.name") else None
        return [user.strip() for user in user_value.value.split(";") if user.strip()] if user_value else []

    def warnings(self) -> Iterator[str]:
        """Yield warnings about unknown config names, lists with duplicates, and other likely mistakes."""
        for name, config in self.given.items():
            if config.repeats:
                yield f"{config.where}: {name} contains duplicates"
            if name == "broker.id" and not config.is_alias:
                yield (
                    f"{config.where}: The 'broker.id' configuration is deprecated and will be removed in Apache Kafka "
                    "5.0. Please use 'node.id' instead."
                )
            if config.lost:
                yield f"{config.where}: {name} lost the backslash before {config.lost!r}; escape it with a second one"
            if name == SUPER_USERS and re.search(r",\s*User:", config.value):
                yield f"{config.where}: {name} is read as a single user, {config.value}; separate users with ';'"
            if not knows(name):
                yield f"{config.where}: unknown config {name} is ignored"
            for host in names(overrides(config.value)) if name == OVERRIDES else ():
                yield f"{config.where}: {name} accepts only IP addresses, so {host} is ignored"

    def notices(self) -> Iterator[str]:
        """Yield a notice for each Kafka config that has no effect here and differs from its default."""
        for name, user_value in self.given.items():
            config = BROKER.get(_plain_name(name))
            if config is None or (
                config.honoured and (name in BROKER or config.name.startswith(PER_LISTENER_PREFIXES))
            ):
                continue
            if name not in BROKER or self.values[name] != config.default:
                yield f"{user_value.where}: {name} has no effect here. {config.doc}"


def knows(name: str) -> bool:
    """Return whether `name` is a known broker config, with or without a listener prefix."""
    return name in BROKER or name in AUTHORIZER_CONFIGS or _plain_name(name) in BROKER


def _plain_name(name: str) -> str:
    """The name without a listener's prefix: `listener.name.external.ssl.keystore.location` is `ssl.keystore.location`.

    A mechanism's name after that prefix is removed, too.
    """
    if not name.startswith("listener.name."):
        return name
    rest = name.removeprefix("listener.name.").partition(".")[2]
    return rest if rest in BROKER else rest.partition(".")[2]
