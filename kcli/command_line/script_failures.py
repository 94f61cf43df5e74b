"""Prints failures as Kafka's tools do, for calls under the names of their scripts.

Scripts test which stream has text, and search it for ERROR or for the class of an exception. `TOOLS` says what each
tool prints on which stream. Stack frames and the warnings of Kafka's clients are left out; kcli's own message, if it
says more, and its advice follow on standard error. tests/golden/failures has the output of Kafka's tools.

The fields of a layout:

    {message}    the message of the exception
    {exception}  its class and its message
    {caught}     the message of what the tool catches, which for a call to the cluster is a wrapper of the exception
    {trace}      the lines of a stack trace that are not frames
    {prefix}     what the command has put before the message of the failure
    {whole}      the message of the failure with that prefix
    {ERROR}      the beginning of a line of Kafka's log
    {args}       the command line, without secrets
    {topic}      the value of --topic
    {record}     the sizes of a record that was not sent
    {waited_ms}  for how long no broker has responded
"""

import time
from collections.abc import Iterator, Mapping, Sequence
from enum import Enum, auto
from itertools import pairwise
from typing import NamedTuple

from kcli.client.connection.broker_wait import is_unknown_host
from kcli.client.connection.properties import hide_secrets
from kcli.clock import wall_clock_ms
from kcli.command_line import java_exceptions as java
from kcli.command_line import kafka_scripts
from kcli.command_line.java_exceptions import JavaException
from kcli.errors import ConfigurationError, Failure, NotAuthenticated, UsageError, causes, exception_class


class Kind(Enum):
    """Kinds of failures that some tools print differently. The more specific kinds come first."""

    NO_BROKER = auto()
    UNCONNECTED = auto()  # no broker, or failed authentication
    REMOTE = auto()  # any call to the cluster
    START = auto()  # options, and the file of client properties
    NO_CLIENT = auto()  # an invalid client config, or an unknown host


class Layout(NamedTuple):
    """What a tool prints for a failure on standard output and on standard error."""

    out: str = ""
    err: str = ""


class Tool(NamedTuple):
    """How one of Kafka's tools reports failures.

    timeouts  the timeout message for each command-line option; the key "" is the fallback
    default   the Java exception class for failures that `java_exceptions` cannot map; None keeps kcli's message
    """

    layout: Layout
    timeouts: Mapping[str, str] = {}
    special: Mapping[Kind, Layout] = {}
    default: str | None = None


LOGGERS = "org.apache.kafka.tools."
NO_NODE = "Timed out waiting for a node assignment. Call: "
NO_METADATA = {"": "Topic {topic} not present in metadata after {waited_ms} ms."}
# Kafka's admin client reports a failure of this call, which lists groups, in other words.
FIND_BROKERS = f"{NO_NODE}findAllBrokers"
NO_GROUP_BROKERS = JavaException(java.KAFKA, "Failed to find brokers to send ListGroups")
NO_ELECTION = "Timeout waiting for election results"
NO_RECORDS_SENT = (
    "0 records sent, 0.000000 records/sec (0.00 MB/sec), NaN ms avg latency, 0.00 ms max latency, "
    "0 ms 50th, 0 ms 95th, 0 ms 99th, 0 ms 99.9th."
)
TOO_FEW_RECORDS = (
    "WARNING: Exiting before consuming the expected number of records: timeout ({waited_ms} ms) exceeded. "
    "You can use the --timeout option to increase the timeout."
)
NOT_AUTHENTICATED = (
    "{ERROR} Connection to node -1 failed authentication due to: {message} (org.apache.kafka.clients.NetworkClient)\n"
    "{exception}"
)
NOT_SENT = (
    "{ERROR} Error when sending message to topic {topic}{record} with error: "
    "(org.apache.kafka.clients.producer.internals.ErrorLoggingCallback)\n{exception}"
)

PLAIN = Layout(err="{caught}\n{trace}")
UNWRAPPED = Layout(err="{message}\n{exception}")
UNCAUGHT = Layout(err='Exception in thread "main" {exception}')
CONSUMER_PERF_TEST = Tool(UNWRAPPED, special={Kind.NO_BROKER: Layout(TOO_FEW_RECORDS, "{exception}")})


def _first_call(name: str, **by_option: str) -> dict[str, str]:
    """Return the timeout messages, by option, of a tool whose first admin client call is `name`."""
    return {f"--{option}": NO_NODE + call for option, call in by_option.items()} | {"": NO_NODE + name}


def _printed_and_logged(subject: str, logger: str) -> Layout:
    return Layout(
        out=f"Error while executing {subject} command : {{message}}",
        err=f"{{ERROR}} {{exception}}\n ({LOGGERS}{logger})",
    )


def _logging_tool(subject: str, logger: str, call: str) -> Tool:
    special = dict.fromkeys((Kind.REMOTE, Kind.NO_CLIENT), _printed_and_logged(subject, logger))
    return Tool(PLAIN, _first_call(call), special, default=java.ILLEGAL_ARGUMENT)


def _groups_tool(kind: str) -> Tool:
    error = f"\nError: Executing {kind} group command failed due to "
    call = f"{kind.title()}Groups(api=FIND_COORDINATOR)"
    return Tool(
        Layout(out=error + "{caught}", err="{trace}"),
        _first_call(f"describe{call}", list="findAllBrokers", delete=f"delete{call}"),
        {Kind.START: Layout(out=error + "{exception}", err="{trace}")},
        default=java.RUNTIME,
    )


def _logged(message: str, logger: str) -> Layout:
    return Layout(err=f"{{ERROR}} {message}:  ({LOGGERS}{logger})\n{{exception}}")


def _console_consumer(logger: str) -> Tool:
    ending = _logged("Error processing message, terminating consumer process", logger)
    special = {
        Kind.UNCONNECTED: Layout(err=f"{ending.err}\nProcessed a total of 0 messages"),
        Kind.REMOTE: ending,
        Kind.START: UNCAUGHT,
    }
    return Tool(_logged("Unknown error when running consumer", logger), special=special)


def _verifiable_consumer(process: str, logger: str) -> Tool:
    return Tool(UNCAUGHT, special={Kind.REMOTE: _logged(f"Error during processing, terminating {process}", logger)})


TOOLS = {
    "acls": Tool(
        Layout(out="Error while executing ACL command: {caught}\n{trace}\n"),
        _first_call("describeAcls"),
        default=java.ILLEGAL_ARGUMENT,
    ),
    "broker-api-versions": Tool(
        UNWRAPPED,
        {"": "Request METADATA failed on brokers"},
        {Kind.NO_BROKER: Layout(err=f"{{message}}\n{java.RUNTIME}: {{message}}")},
    ),
    "client-metrics": _logging_tool("client metrics", "ClientMetricsCommand", "listConfigResources"),
    "cluster": Tool(PLAIN, _first_call("listNodes")),
    "configs": Tool(
        Layout(err="Error while executing config command with args '{args}'\n{trace}"),
        _first_call("listNodes", alter="incrementalAlterConfigs", topic="listTopics"),
    ),
    "connect-internal-topics": Tool(Layout(err="{whole}\nCaused by: {exception}"), _first_call("createTopics")),
    "console-consumer": _console_consumer("consumer.ConsoleConsumer"),
    "console-producer": Tool(Layout(err="{exception}"), NO_METADATA, {Kind.REMOTE: Layout(err=NOT_SENT)}),
    "console-share-consumer": _console_consumer("consumer.ConsoleShareConsumer"),
    "consumer-groups": _groups_tool("consumer"),
    "consumer-perf-test": CONSUMER_PERF_TEST,
    "delegation-tokens": Tool(PLAIN, _first_call("describeDelegationToken", create="createDelegationToken")),
    "delete-records": Tool(
        PLAIN,
        _first_call("deleteRecords(api=METADATA)"),
        {Kind.REMOTE: Layout(out="Executing records delete operation\nerror: {exception}")},
        default=java.COMMAND_FAILED,
    ),
    "dump-log": Tool(UNCAUGHT, default=java.RUNTIME),
    "e2e-latency": Tool(UNWRAPPED, {"": "Timeout expired while fetching topic metadata"}),
    "features": Tool(Layout(err="{caught}"), _first_call("describeFeatures")),
    "get-offsets": Tool(Layout(err="Error occurred: {caught}\n{trace}"), _first_call("listTopics")),
    "groups": _logging_tool("groups", "GroupsCommand", "findAllBrokers"),
    "leader-election": Tool(
        PLAIN,
        _first_call("electLeaders"),
        {Kind.NO_BROKER: Layout(NO_ELECTION, f"{NO_ELECTION}\n{java.COMMAND_FAILED}: {NO_ELECTION}\n{{trace}}")},
        default=java.COMMAND_FAILED,
    ),
    "log-dirs": Tool(PLAIN, _first_call("listNodes")),
    "metadata-quorum": Tool(PLAIN, _first_call("listNodes")),
    "metadata-shell": Tool(Layout(err="Unexpected error: {exception}")),
    "producer-perf-test": Tool(UNCAUGHT, NO_METADATA, {Kind.REMOTE: Layout(NO_RECORDS_SENT, "{exception}")}),
    "reassign-partitions": Tool(
        Layout(out="Error: {caught}\n{trace}\n"), _first_call("listPartitionReassignments"), default=java.COMMAND_FAILED
    ),
    "replica-verification": Tool(PLAIN, _first_call("listTopics")),
    "server-start": Tool(
        Layout("{ERROR} Exiting Kafka due to fatal exception (kafka.Kafka$)\n{exception}"),
        default=java.RUNTIME,
    ),
    "share-consumer-perf-test": CONSUMER_PERF_TEST,
    "share-groups": _groups_tool("share"),
    "storage": Tool(UNCAUGHT),
    "streams-application-reset": Tool(
        Layout(err="ERROR: {trace}"), _first_call("describeConsumerGroups(api=FIND_COORDINATOR)")
    ),
    "streams-groups": _groups_tool("streams"),
    "topics": Tool(
        _printed_and_logged("topic", "TopicCommand"),
        _first_call("listTopics", create="createTopics"),
        {Kind.START: PLAIN, Kind.NO_CLIENT: PLAIN},
        default=java.ILLEGAL_ARGUMENT,
    ),
    "transactions": Tool(
        UNCAUGHT,
        _first_call("listTransactions(api=METADATA)"),
        {Kind.REMOTE: Layout(err="{prefix}{message}. Enable debug logging for additional detail.\n{exception}")},
    ),
    "verifiable-consumer": _verifiable_consumer("consumer process", "VerifiableConsumer"),
    "verifiable-producer": Tool(UNCAUGHT, NO_METADATA, {Kind.REMOTE: Layout(err="{ERROR} {exception}")}),
    "verifiable-share-consumer": _verifiable_consumer("share consumer process", "VerifiableShareConsumer"),
}


def script_output(failure: Failure) -> Layout | None:
    """Return what the current Kafka script prints for a failure, without advice; None to use kcli's own message."""
    name, *args = kafka_scripts.current_command()
    tool = TOOLS.get(name)
    if tool is None:
        return None
    fields = {"topic": _value_of("--topic", args), "waited_ms": str(java.waited_ms(failure)), "record": ""}
    timeout = next((text for option, text in tool.timeouts.items() if option in args or not option), "")
    exception = java.java_exception(failure, timeout.format_map(fields), _no_client_message(name))
    if exception is None and tool.default and not isinstance(failure, UsageError):
        exception = JavaException(tool.default, failure.original_message)
    if exception is None:
        return None
    fields["prefix"] = failure.message.removesuffix(failure.original_message)
    fields["whole"] = failure.message
    fields["args"] = " ".join(map(hide_secrets, args))

    layout = _choose_layout(tool, failure, exception)
    client_log = _fill(NOT_AUTHENTICATED, exception, fields) if _is_not_authenticated(failure) else ""
    if timeout == FIND_BROKERS and Kind.UNCONNECTED in _kinds(failure, exception):
        # The tool for share groups unwraps this exception.
        exception = NO_GROUP_BROKERS._replace(is_remote=name != "share-groups", cause=str(exception))
    out, err = (_fill(text, exception, fields) for text in layout)
    if "--json" in args or _value_of("--output", args) not in ("", "text"):
        out, err = "", f"{out}\n{err}".strip()
    return Layout(out, "\n".join(filter(None, (client_log, err, _own_message(failure, out + err)))))


def record_not_sent(topic: str, record: str, error_code: int, reason: str) -> str:
    """What the console producer logs for a record. `record` has the sizes of its key and its value."""
    exception = JavaException(exception_class(error_code), reason)
    return _fill(NOT_SENT, exception, {"topic": topic, "record": f" with {record}"})


def consumer_timed_out() -> str:
    """Return the error that Kafka's console consumer logs when --timeout-ms passes without a record."""
    layout = TOOLS[kafka_scripts.current_command()[0]].special[Kind.REMOTE]
    return _fill(layout.err, JavaException(java.TIMEOUT, ""), {})


def _no_client_message(tool: str) -> str:
    """Return a tool's message for failing to create its producer, consumer or admin client, by the tool's name."""
    client = next((client for client in ("producer", "consumer") if client in tool and "groups" not in tool), None)
    return f"Failed to construct kafka {client}" if client else "Failed to create new KafkaAdminClient"


def _choose_layout(tool: Tool, failure: Failure, exception: JavaException) -> Layout:
    layout = next((tool.special[kind] for kind in _kinds(failure, exception) if kind in tool.special), tool.layout)
    # No tool reports wrong options on standard output.
    return PLAIN if isinstance(failure, UsageError) and layout.out else layout


def _own_message(failure: Failure, printed: str) -> str:
    """Return the failure's message without the tool's prefix, or "" if `printed` already contains the message."""
    message = failure.original_message if failure.message.endswith(failure.original_message) else failure.message
    return "" if message in printed else message


def _kinds(failure: Failure, exception: JavaException) -> Iterator[Kind]:
    has_no_broker = exception.is_remote and java.waited_ms(failure) is not None
    if has_no_broker:
        yield Kind.NO_BROKER
    if has_no_broker or _is_not_authenticated(failure):
        yield Kind.UNCONNECTED
    if exception.is_remote:
        yield Kind.REMOTE
    if isinstance(failure, UsageError) or exception.name == java.NO_SUCH_FILE:
        yield Kind.START
    if is_unknown_host(failure) or (isinstance(failure, ConfigurationError) and exception.name == java.CONFIG):
        yield Kind.NO_CLIENT


def _is_not_authenticated(failure: Failure) -> bool:
    return any(isinstance(cause, NotAuthenticated) for cause in causes(failure))


def _fill(layout: str, exception: JavaException, fields: Mapping[str, str]) -> str:
    now_s, ms = divmod(wall_clock_ms(), 1000)
    return layout.format(
        message=exception.message,
        exception=f"{exception}\nCaused by: {exception.cause}" if exception.cause else exception,
        caught=exception if exception.is_remote else exception.message,
        trace=exception.trace,
        ERROR=f"[{time.strftime('%Y-%m-%d %H:%M:%S', time.localtime(now_s))},{ms:03}] ERROR",
        **fields,
    )


def _value_of(option: str, args: Sequence[str]) -> str:
    words = [word for arg in args for word in (arg.split("=", 1) if arg.startswith("-") else (arg,))]
    return dict(pairwise(words)).get(option, "")
