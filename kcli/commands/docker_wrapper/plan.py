"""The configs that the variables of a container define, as with the image apache/kafka.

    server_properties({"KAFKA_NODE_ID": "1", "KAFKA_LOG_DIRS": "/data"}, "", "")    # "\\nlog.dirs=/data\\nnode.id=1"

Source: the script `configure` and the class kafka.docker.KafkaDockerWrapper of Apache Kafka 4.3.1.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from shlex import quote

from kcli.errors import Failure

PREFIX = "KAFKA_"
SECRETS = "/etc/kafka/secrets"
# Variables with the prefix that are not configs.
FOR_JAVA = (
    "KAFKA_GC_LOG_OPTS",
    "KAFKA_HEAP_OPTS",
    "KAFKA_JMX_HOSTNAME",
    "KAFKA_JMX_OPTS",
    "KAFKA_JVM_PERFORMANCE_OPTS",
    "KAFKA_LOG4J_LOGGERS",
    "KAFKA_LOG4J_OPTS",
    "KAFKA_LOG4J_ROOT_LOGLEVEL",
    "KAFKA_TOOLS_LOG4J_LOGLEVEL",
)
NO_CONFIGS = {*FOR_JAVA, "KAFKA_OPTS", "KAFKA_VERSION"}
JMX_PORT = "KAFKA_JMX_PORT"  # becomes an unknown config, as with Apache Kafka
REGISTRY = "KAFKA_SCHEMA_REGISTRY_LISTENER"
BITNAMI_PREFIX = "KAFKA_CFG_"
# Pairs of a variable with a file name in the secrets directory, and the variable that gets its path or content.
STORE = (
    ("KAFKA_SSL_KEYSTORE_FILENAME", "KAFKA_SSL_KEYSTORE_LOCATION"),
    ("KAFKA_SSL_KEY_CREDENTIALS", "KAFKA_SSL_KEY_PASSWORD"),
    ("KAFKA_SSL_KEYSTORE_CREDENTIALS", "KAFKA_SSL_KEYSTORE_PASSWORD"),
)
TRUST = (
    ("KAFKA_SSL_TRUSTSTORE_FILENAME", "KAFKA_SSL_TRUSTSTORE_LOCATION"),
    ("KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "KAFKA_SSL_TRUSTSTORE_PASSWORD"),
)


def server_properties(variables: Mapping[str, str], mounted: str, default: str) -> str:
    """Return a container's server.properties: the mounted file plus the configs from KAFKA_* environment variables.

    If there are neither, `default` is used. The variable that enables the schema registry (unknown to the apache/kafka
    image) is appended to `default` instead of replacing it.
    """
    lines = {name: f"\n{_config(name)}={value}" for name, value in sorted(variables.items()) if _is_config(name)}
    is_configured = mounted.strip() or lines.keys() - {REGISTRY}
    return (mounted if is_configured else default) + "".join(lines.values())


def _is_config(name: str) -> bool:
    return name.startswith(PREFIX) and name not in NO_CONFIGS


def _config(name: str) -> str:
    """Return a variable's config name, such as log.dirs for KAFKA_LOG_DIRS; `__` becomes `_`, and `___` becomes `-`."""
    dotted = name.removeprefix(PREFIX).lower().replace("_", ".")
    return dotted.replace("...", "-").replace("..", "_")


def shell_commands(variables: Mapping[str, str], read: Callable[[str], str | None]) -> Iterator[str]:
    """Yield shell commands that set the derived environment variables and print the messages of Kafka's scripts.

    read  returns the text of a file, or None if it does not exist
    """
    try:
        yield from _commands(variables, read)
    except Failure as failure:
        yield from map(_print_command, failure.lines)
        yield "exit 1"


def _commands(variables: Mapping[str, str], read: Callable[[str], str | None]) -> Iterator[str]:
    """Validate the container's environment, and yield shell commands that export derived variables and print notices.

    Raises Failure.
    """
    roles = variables.get("KAFKA_PROCESS_ROLES")
    advertised = variables.get("KAFKA_ADVERTISED_LISTENERS", "")
    _reject_bitnami(variables)
    if roles:
        yield _print_command("Running in KRaft mode...")
        _require(variables, "CLUSTER_ID")
    if roles == "controller":
        if advertised:
            raise Failure("KAFKA_ADVERTISED_LISTENERS is not supported on a KRaft controller.")
        yield "unset KAFKA_ADVERTISED_LISTENERS"
    elif advertised and not variables.get("KAFKA_LISTENERS"):
        yield _export_command("KAFKA_LISTENERS", re.sub("://[^:]*:", "://0.0.0.0:", advertised))
    if "SSL://" in advertised:
        yield _print_command("SSL is enabled.")
        authenticates_clients = re.search("required|requested", variables.get("KAFKA_SSL_CLIENT_AUTH", ""))
        for name, config in (*STORE, *(TRUST if authenticates_clients else ())):
            path = f"{SECRETS}/{_require(variables, name)}"
            text = read(path)
            if text is None:
                raise Failure(f"{path} file does not exist")
            yield _export_command(config, path if config.endswith("LOCATION") else text.rstrip("\n"))
    if re.search("SASL_.*://", advertised):
        yield _print_command("SASL is enabled.")
    if ignored := [name for name in (*FOR_JAVA, JMX_PORT) if variables.get(name)]:
        yield _print_command(f"There is no JVM here, so these have no effect: {', '.join(ignored)}")


def _reject_bitnami(variables: Mapping[str, str]) -> None:
    if bitnami_names := sorted(name for name in variables if name.startswith(BITNAMI_PREFIX)):
        name_here = f"{PREFIX}{bitnami_names[0].removeprefix(BITNAMI_PREFIX)}"
        raise Failure(
            f"{bitnami_names[0]} is a variable of the image bitnami/kafka.",
            f"Rename it to {name_here}, as for apache/kafka, and the others likewise. The cluster id goes in "
            "CLUSTER_ID.",
        )


def _require(variables: Mapping[str, str], name: str) -> str:
    if not variables.get(name):
        raise Failure(f"{name} environment variable not set")
    return variables[name]


def _print_command(text: str) -> str:
    return f"printf '%s\\n' {quote(text)}"  # in some shells, echo interprets backslashes


def _export_command(name: str, value: str) -> str:
    return f"export {name}={quote(value)}"
