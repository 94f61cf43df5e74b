"""The Java exception that Kafka's tools throw where kcli has a `Failure`. Scripts search the output for its class.

A broker's error code or a failed connection determines the class directly. Other failures use the messages of Kafka's
tools, and are recognized by their message.
"""

import re
from typing import NamedTuple

from kcli.client.connection.broker_wait import is_unknown_host
from kcli.errors import BrokerError, Failure, NotAuthenticated, Unreachable, causes, exception_class

ERRORS = "org.apache.kafka.common.errors."
TIMEOUT = f"{ERRORS}TimeoutException"
KAFKA = "org.apache.kafka.common.KafkaException"
CONFIG = "org.apache.kafka.common.config.ConfigException"
COMMAND_FAILED = "org.apache.kafka.tools.AdminCommandFailedException"
OPERATION_FAILED = "org.apache.kafka.tools.AdminOperationException"
ILLEGAL_ARGUMENT = "java.lang.IllegalArgumentException"
RUNTIME = "java.lang.RuntimeException"
NO_SUCH_FILE = "java.nio.file.NoSuchFileException"
EXECUTION = "java.util.concurrent.ExecutionException"
NO_RESOLVABLE_HOST = f"{CONFIG}: No resolvable bootstrap urls given in bootstrap.servers"

# The first pattern that matches the beginning of a message decides.
BY_MESSAGE = {
    r"\S+ is not a recognized option": "joptsimple.UnrecognizedOptionException",
    r"Option \S+ requires an argument": "joptsimple.OptionMissingRequiredArgumentException",
    r"Found multiple arguments for option": "joptsimple.MultipleArgumentsForOptionException",
    r"Cannot parse argument": "joptsimple.OptionArgumentConversionException",
    r"For input string:": "java.lang.NumberFormatException",
    r"Unable to read file": "java.io.IOException",
    r".* is an invalid regex": RUNTIME,
    r"(?:\S+: )?(?:Invalid value .* for configuration|Invalid url in|Missing required configuration)": CONFIG,
    r"Text cannot be parsed to a Duration": "java.time.format.DateTimeParseException",
    r"Partition replica lists may not contain duplicate|Not authorized to perform leader election": COMMAND_FAILED,
    r"Partition \d+ has different replication factor": OPERATION_FAILED,
    r"Not supported version field|The input string is not a valid JSON|Replica election data": OPERATION_FAILED,
    r"Missing partitions field|\S+ is not JSON": OPERATION_FAILED,
    r"No such field exists|Expected `\w+` value": "com.fasterxml.jackson.databind.JsonMappingException",
    r"No key separator found|No header key separator found|No headers delimiter found": KAFKA,
    r"Not authorized to access topics": f"{ERRORS}TopicAuthorizationException",
    r"Unknown topic config name": f"{ERRORS}InvalidConfigurationException",
    r"Topic \S+ does not exist$": f"{ERRORS}UnknownTopicOrPartitionException",
    r"The given topic name '' cannot": f"{ERRORS}InvalidTopicException",
    r"File does not exist or empty file|Invalid property:|expected a string in format": ILLEGAL_ARGUMENT,
    r"The option \S+ is only supported|No \S+ .*(?:dynamic voter|could be found)|No feature:": ILLEGAL_ARGUMENT,
    r"No enum constant": ILLEGAL_ARGUMENT,
    r"Corrupt (?:time )?index found": "org.apache.kafka.storage.internals.log.CorruptIndexException",
    r"Invalid cluster\.id in|Stored node id \d+ doesn't match|Can't parse feature": RUNTIME,
    r"One and only one of the following|Missing required option\(s\): (?:election|partition)": COMMAND_FAILED,
    r"To use the idempotent producer|You must set either bootstrap|\S+ cannot be set when group\.protocol": CONFIG,
    r"Topic \S+ not present in metadata": TIMEOUT,
}


class JavaException(NamedTuple):
    """A Java exception, with the fully qualified name of its class.

    is_remote  whether it comes from a call to the cluster, so that Kafka's admin client wraps it in ExecutionException
    cause      the class and the message of the exception behind it
    """

    name: str
    message: str
    is_remote: bool = False
    cause: str = ""

    def __str__(self) -> str:
        return f"{self.name}: {self.message}" if self.message else self.name

    @property
    def trace(self) -> str:
        """The exception's stack trace without its frames."""
        lines = f"{EXECUTION}: {self}\nCaused by: {self}" if self.is_remote else str(self)
        return f"{lines}\nCaused by: {self.cause}" if self.cause else lines


def waited_ms(failure: Failure) -> int | None:
    """Return how long the command waited in vain for its first broker, or None if that is not the failure's cause."""
    return next((cause.waited_ms for cause in causes(failure) if isinstance(cause, Unreachable)), None)


def java_exception(failure: Failure, timeout_message: str, no_client_message: str) -> JavaException | None:
    """Return the Java exception that Kafka's tool would throw for a failure, or None if it is unknown.

    timeout_message    the message of the tool's client if no broker responds
    no_client_message  the tool's message if its client cannot be created
    """
    if is_unknown_host(failure):
        return JavaException(KAFKA, no_client_message, cause=NO_RESOLVABLE_HOST)
    message = failure.original_message
    remote = next(filter(None, (_of_call(cause, timeout_message) for cause in causes(failure))), None)
    name = next((name for pattern, name in BY_MESSAGE.items() if re.match(pattern, message)), None)
    if name == COMMAND_FAILED:
        return JavaException(name, message, cause=str(remote or ""))
    if remote:
        return remote
    if name:
        return JavaException(name, message, is_remote=name.startswith(ERRORS))
    if missing_file := re.fullmatch(r"Properties file (.*) does not exist\.", message):
        return JavaException(NO_SUCH_FILE, missing_file[1])
    root = causes(failure)[-1]
    return JavaException(NO_SUCH_FILE, str(root.filename)) if isinstance(root, FileNotFoundError) else None


def _of_call(error: BaseException, timeout_message: str) -> JavaException | None:
    """Return the Java exception for an authentication, timeout or broker error, or None for other errors."""
    if isinstance(error, NotAuthenticated):
        return JavaException(ERRORS + error.exception, error.reason, is_remote=True)
    if isinstance(error, Unreachable):
        message = error.original_message if error.waited_ms is None else timeout_message
        return JavaException(TIMEOUT, message, is_remote=True)
    if isinstance(error, BrokerError):
        return JavaException(exception_class(error.code), error.original_message, is_remote=True)
    return None
