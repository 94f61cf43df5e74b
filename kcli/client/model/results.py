"""The results of a call about several brokers or groups, each of which can fail alone."""

from collections.abc import Mapping

from kcli.errors import BrokerError, Failure, Unreachable

type ByBroker[Value] = Mapping[int, Value | BrokerError | Unreachable]  # sorted by broker id


def require[Value](result: Value | BrokerError | Unreachable) -> Value:
    """Return a result, or raise it if it is an error."""
    if isinstance(result, Failure):
        raise result
    return result


def require_all[Key, Value](results: Mapping[Key, Value | BrokerError | Unreachable]) -> dict[Key, Value]:
    """Return the results, or raise the first error among them."""
    return {key: require(result) for key, result in results.items()}


def successes[Key, Value](results: Mapping[Key, Value | BrokerError | Unreachable]) -> dict[Key, Value]:
    return {key: result for key, result in results.items() if not isinstance(result, Failure)}


def broker_errors[Key](results: Mapping[Key, object]) -> dict[Key, BrokerError]:
    return {key: as_broker_error(result) for key, result in results.items() if isinstance(result, Failure)}


def as_broker_error(failure: Failure) -> BrokerError:
    """Give a failure an error code: NETWORK_EXCEPTION, unless a broker has responded with another one."""
    from kcli_protocol.errors import ErrorCode

    if isinstance(failure, BrokerError):
        return failure
    return BrokerError(ErrorCode.NETWORK_EXCEPTION, failure.message, failure.advice)


def recreation_error(topic: str) -> BrokerError:
    """The result of a change that is not sent, because its topic has got another id."""
    from kcli_protocol.errors import ErrorCode

    message = f"Topic '{topic}' was deleted and recreated in the meantime. The new topic was not changed."
    return BrokerError(ErrorCode.UNKNOWN_TOPIC_ID, message)
