"""Chooses the cluster and its configs: the address and the credentials always come from the same source.

The first of these that specifies a cluster is used: --bootstrap-server, or bootstrap.servers among the given configs;
--context; $KCLI_BOOTSTRAP_SERVER or $KCLI_CONTEXT; the current context; localhost:9092. Configs on the command line
override those of a context, and credentials on the command line replace the context's completely.
docs/reference/connections.md describes it for users.
"""

import os
from collections.abc import Iterable, Mapping

from kcli.client.connection import Connection, contexts, properties, registry_configs, routes
from kcli.client.connection.cluster_pin import ClusterPin
from kcli.client.connection.routes import DIRECT, Route
from kcli.errors import ConfigurationError

BOOTSTRAP = "bootstrap.servers"
CREDENTIAL_PREFIXES = ("security.", "sasl.", "ssl.")
STORES = (
    *("ssl.truststore.location", "ssl.keystore.location"),
    *("ssl.ca.location", "ssl.certificate.location", "ssl.key.location"),  # librdkafka's
)
RELATIVE_TO_CONTEXT = (*STORES, *(registry_configs.PREFIX + name for name in STORES))


def connection(
    bootstrap: str | None,
    config: str | None,
    overrides: Iterable[str] = (),
    context: str | None = None,
    route: Route = DIRECT,
    *,
    source: contexts.ClusterSource | None = None,
) -> Connection:
    """Choose the cluster and read the configs. Raises ConfigurationError.

    An empty address, from a variable that is not set, is an error: it must not lead to another cluster.

    bootstrap  the value of --bootstrap-server
    overrides  key=value strings, which take precedence over the file `config`
    context    the value of --context
    route      the values of --proxy and --connect-to
    source     a context that is not saved yet, in place of the chosen one
    """
    file = {} if config is None else properties.load(config)
    explicit = registry_configs.override(file, properties.parse_pairs(overrides))
    if bootstrap is None and BOOTSTRAP not in explicit:
        source = source or contexts.cluster_source(context)
    # $KCLI_COMMAND_CONFIG is only the default of --command-config.
    if source and source.context is None and config is not None:
        source = source._replace(config=None)
    source_proxy = proxy_of(source) if source else None
    proxy = route.configs.get(routes.PROXY) or explicit.get(routes.PROXY) or source_proxy
    providers = _providers_in(source.config) if source and source.config else {}
    configs = properties.resolve_configs(providers | explicit, proxy)
    configs = routes.override(_normalize_configs(configs), route.configs)
    pin = ClusterPin()
    address = bootstrap if bootstrap is not None else configs.get(BOOTSTRAP)
    if address is not None and context is not None:
        source_of_address = "--bootstrap-server" if bootstrap is not None else BOOTSTRAP
        raise ConfigurationError(
            f"--context {context} and {source_of_address} {address} both specify a cluster", "Use only one of them."
        )
    if address is None:
        assert source
        context_configs = _of_context(source.config, proxy) if source.config else {}
        if source.schema_registry:
            context_configs = registry_configs.override(context_configs, {registry_configs.URL: source.schema_registry})
        if _has_credentials(file) and _has_credentials(context_configs):
            if context is None:
                conflict = f"{source.description} has different credentials"
                raise ConfigurationError(
                    f"{config} has credentials but no {BOOTSTRAP}, and {conflict}",
                    "Choose the cluster: --bootstrap-server HOST:PORT, or --context NAME.",
                )
            context_configs = {
                name: value for name, value in context_configs.items() if not name.startswith(CREDENTIAL_PREFIXES)
            }
        address = source.bootstrap or context_configs.get(BOOTSTRAP) or contexts.DEFAULT_BOOTSTRAP
        configs = registry_configs.override(routes.override(context_configs, source.route_configs), configs)
        context = source.context
        # Another kubeconfig may have a context of the same name, and its cluster the same services and Secrets.
        if source.cluster_id and (namespace := routes.namespace_of(source_proxy)):
            pin = _stored_pin(source, namespace, "KUBECONFIG" if proxy == source_proxy else "--proxy")
    Route(configs)  # an invalid route is reported before any client starts
    return Connection(properties.parse_addresses(address), configs, context, pin)


def proxy_of(source: contexts.ClusterSource) -> str | None:
    """The proxy of a context, which may be in its client properties. Raises ConfigurationError."""
    if routes.PROXY in source.route_configs or not source.config:
        return source.route_configs.get(routes.PROXY)
    return properties.load(source.config).get(routes.PROXY)


def _stored_pin(source: contexts.ClusterSource, namespace: routes.Namespace, suspect: str) -> ClusterPin:
    from kcli.text import shell_commands  # few contexts need it

    command = shell_commands.line(("context", "set", str(source.context), "--proxy", str(namespace)))
    advice = f"No change was sent to it. Check {suspect}. If the cluster of {source.description} is new: {command}"
    return ClusterPin(source.cluster_id, advice)


def options(
    bootstrap: str | None,
    config: str | None,
    overrides: Iterable[str] = (),
    context: str | None = None,
    route: Route = DIRECT,
    *,
    controllers: bool = False,
) -> tuple[str, ...]:
    """Return command line options that select the same cluster from any shell, directory and current context.

    The arguments are those of `connection`. With `controllers`, `bootstrap` is the address of controllers.
    """
    relevant = [*filter(affects_connection, overrides)]
    result: list[str] = []
    if bootstrap is not None:
        result = ["--bootstrap-controller" if controllers else "--bootstrap-server", bootstrap]
    elif config is not None and BOOTSTRAP in properties.load(config):
        config = os.path.abspath(config)  # another directory may have a file of this name, for another cluster
    elif BOOTSTRAP not in properties.parse_pairs(relevant):
        context_name = contexts.chosen_context(context)
        if context_name:
            result = ["--context", context_name]
        else:
            source = contexts.cluster_source()
            result = ["--bootstrap-server", str(source.bootstrap)]
            config = config or source.config
    if config is not None:
        result += ["--command-config", config]
    return (*result, *route.options, *(word for pair in relevant for word in ("--command-property", pair)))


def affects_connection(pair: str) -> bool:
    """Whether a key=value string is an address, a route or a credential."""
    prefixes = (BOOTSTRAP, *routes.OPTIONS, *CREDENTIAL_PREFIXES, *registry_configs.CREDENTIAL_PREFIXES)
    return pair.strip().startswith(prefixes)


def _providers_in(path: str) -> dict[str, str]:
    """The config providers of a context, which also serve the configs that override its own."""
    return {name: value for name, value in properties.load(path).items() if name.startswith("config.providers")}


def _of_context(path: str, proxy: str | None) -> dict[str, str]:
    """Load a context's properties file. Relative keystore and truststore paths are also looked up in its directory."""
    configs = properties.resolve_configs(properties.load(path), proxy)
    for name in RELATIVE_TO_CONTEXT:
        store_path = os.path.join(os.path.dirname(path), configs.get(name, ""))
        if configs.get(name) and os.path.exists(store_path):
            configs[name] = store_path
    return _normalize_configs(configs)


def _normalize_configs(configs: dict[str, str]) -> dict[str, str]:
    if not configs:
        return configs
    from kcli.client.connection import librdkafka  # most calls have no configs
    from kcli.text.quantities import plain_config

    return {name: plain_config(name, value) for name, value in librdkafka.to_kafka_configs(configs).items()}


def _has_credentials(configs: Mapping[str, str]) -> bool:
    return any(name.startswith(CREDENTIAL_PREFIXES) for name in configs)
