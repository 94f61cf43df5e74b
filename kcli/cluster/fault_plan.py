"""Builds selectors and fault rules from the user's arguments, and rejects rules that could never work. No I/O.

The error messages mention no command-line option, because Python callers see them too.
"""

import math
from collections.abc import Collection, Iterable, Mapping

from kcli.errors import Failure, few_of
from kcli.text import spelling
from kcli_protocol import api as wire
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.by_hand import ALL
from kcli_server.interception import random_faults
from kcli_server.interception.rules import MAX_WAIT_MS, Effect, Rule, registry_status
from kcli_server.interception.selector import CLIENT_APIS, REGISTRY, Selector, is_reserved
from kcli_server.interception.subjects import KINDS, subject_kinds
from kcli_server.interception.true_errors import TRUE_ERRORS, StateChange

REQUEST_NAMES = (*CLIENT_APIS, REGISTRY)
MAX_WAIT_S = MAX_WAIT_MS // 1000
# The limit for `times` and `skip`: the nodes use one byte for each request that they count.
MAX_COUNT = 1_000_000
MAX_PARTITION = (1 << 31) - 1
# The names that librdkafka has for some errors, which its users read in their logs.
LIBRDKAFKA_ERROR_NAMES = {
    "INVALID_MSG": "CORRUPT_MESSAGE",
    "INVALID_MSG_SIZE": "INVALID_FETCH_SIZE",
    "MSG_SIZE_TOO_LARGE": "MESSAGE_TOO_LARGE",
    "NOT_LEADER_FOR_PARTITION": "NOT_LEADER_OR_FOLLOWER",
    "STALE_CTRL_EPOCH": "STALE_CONTROLLER_EPOCH",
    "TOPIC_EXCEPTION": "INVALID_TOPIC_EXCEPTION",
    "UNKNOWN": "UNKNOWN_SERVER_ERROR",
    "UNKNOWN_TOPIC_OR_PART": "UNKNOWN_TOPIC_OR_PARTITION",
}


def checked_selector(selector: Selector, brokers: Collection[int]) -> Selector:
    """Validate a selector, and return it with Kafka's spelling of its request names.

    Raises Failure: it would match nothing.
    """
    selector = selector._replace(requests=tuple(dict.fromkeys(map(request_name, selector.requests))))
    for kind in ("topic", "group", "transactional_id", "client_id"):
        name = getattr(selector, kind)
        if name is not None and not (isinstance(name, str) and spelling.is_text(name)):
            raise Failure(f"The {_words(kind)} {name!r} is not a string.")
        if name == "" and kind != "client_id":
            raise Failure(f"The {_words(kind)} is empty.", "Is a shell variable unset?")
    if selector.partition is not None:
        _check_whole_number("The partition", selector.partition, 0, MAX_PARTITION)
    if selector.node is not None and selector.node not in brokers:
        raise Failure(f"The cluster has no broker {selector.node!r}: it has {', '.join(map(str, brokers))}.")
    if is_reserved(selector.client_id):
        raise Failure(
            f"The client id {selector.client_id} is reserved for the cluster's own requests, which faults never "
            "affect.",
            "Use a different client id.",
        )
    _check_selectable(selector)
    return selector


def _check_selectable(selector: Selector) -> None:
    """Check that the selected request types have the fields, such as topic or group, that the selector matches on."""
    if REGISTRY not in selector.requests:
        for request in selector.requests:
            _check_kinds(request, selector)
    elif not selector.is_for_registry:
        raise Failure(f"{REGISTRY} cannot be combined with Kafka requests.", "Add a separate fault for each.")
    elif selector.subject or selector.client_id is not None:
        kind = next(iter(selector.subject), "client_id")
        raise Failure(f"{REGISTRY} requests have no {_words(kind)}.", "Select them by node, or select all.")


def _check_kinds(request: str, selector: Selector) -> None:
    kinds = subject_kinds(CLIENT_APIS[request])
    if missing := [kind for kind in selector.subject if kind not in kinds]:
        usable = [_words(kind) for kind in KINDS if kind in kinds]
        raise Failure(
            f"{request} requests have no {_words(missing[0])}.",
            f"Select them by {', '.join([*usable, 'client id'])} or node.",
        )


def request_name(typed: str) -> str:
    """Kafka's name of a request. Case, "-", "_" and the ending "Request" do not matter. Raises Failure."""
    names = {_plain(name): name for _, name, *_ in ALL.values()} | {_plain(REGISTRY): REGISTRY}
    name = names.get(_plain(typed).removesuffix("request"))
    if name is None:
        advice = (
            spelling.did_you_mean(str(typed), REQUEST_NAMES) or "To list all request names: kcli cluster api-versions"
        )
        raise Failure(f"Unknown request '{typed}'.", advice)
    if name not in REQUEST_NAMES:
        raise Failure(
            f"{name} requests are only sent between nodes, and faults never affect those.",
            "To simulate a network partition, see: kcli cluster partition --help",
        )
    return name


def error_name(typed: str | int) -> str:
    """Return Kafka's name for an error specified by name, code or Java exception. Raises Failure."""
    codes = [code for code in ErrorCode if code]
    names: Mapping[str, str] = {
        _plain(spelled): name
        for spelled, name in (
            *((spelled, code.name) for code in codes for spelled in (code.exception, code.name)),
            *LIBRDKAFKA_ERROR_NAMES.items(),
        )
    }
    numbers = {str(int(code)): code.name for code in codes}
    text = str(int(typed)) if isinstance(typed, int) and not isinstance(typed, bool) else str(typed).strip()
    name = numbers.get(text) or names.get(_plain(text))
    if name is None:
        advice = (
            spelling.did_you_mean(text, numbers.values())
            or "Use the name of a Kafka error code, such as NOT_ENOUGH_REPLICAS."
        )
        raise Failure(f"Unknown error '{typed}'.", advice)
    return name


def registry_error(typed: str | int) -> str:
    """Validate a schema registry HTTP status or error code, and return it as a string. Raises Failure."""
    digits = str(typed).strip()
    if registry_status(digits) is None:
        raise Failure(
            f"Unknown schema registry error '{typed}'.",
            "Use an HTTP error status, such as 503, or an error code of the registry, such as 40403.",
        )
    return digits


def wait_ms(name: str, seconds: float | None) -> int:
    """Convert a delay or throttle time from seconds to milliseconds; None becomes 0. Raises Failure if out of range."""
    if seconds is None:
        return 0
    if isinstance(seconds, bool) or not isinstance(seconds, int | float) or not 0.001 <= seconds <= MAX_WAIT_S:
        raise Failure(f"The {name} must be between 0.001 and {MAX_WAIT_S} seconds, not {seconds!r}.")
    return round(seconds * 1000)


def plan_rule(
    selector: Selector,
    effect: Effect,
    *,
    random: bool,
    times: int | None,
    skip: int,
    probability: float | None,
    seed: int | None,
    any_seed: int,
    broker_count: int | None,
) -> Rule:
    """Validate a fault's options, and return its rule.

    `any_seed` is used if a seed is needed but missing. Raises Failure.

    broker_count  the number of brokers in the cluster, or None if unknown
    """
    if times is not None:
        _check_whole_number("The number of times", times, 1, MAX_COUNT)
    _check_whole_number("The number of requests to skip", skip, 0, MAX_COUNT)
    if probability is not None and not (isinstance(probability, int | float) and 0 < probability <= 1):
        raise Failure(
            f"The probability must be greater than 0 and at most 1, not {probability!r}.", "Write 10% as 0.1."
        )
    is_seeded = random or probability is not None
    if seed is not None:
        _check_whole_number("The seed", seed, 0, math.inf)
        if not is_seeded:
            raise Failure("A seed requires a probability or random faults.")
    if random:
        _check_random(selector, effect, is_counted=times is not None or skip > 0)
    elif selector.is_for_registry:
        _check_registry_effect(effect)
    else:
        _check_effect(selector.requests, effect)
        if effect.for_real:
            _check_true_error(effect, broker_count)
        _check_requests(selector, effect)
    default_probability = random_faults.DEFAULT_PROBABILITY if random else 1.0
    seed = (any_seed if is_seeded else 0) if seed is None else seed
    return Rule(
        selector,
        effect,
        random=random,
        times=times,
        skip=skip,
        probability=probability or default_probability,
        seed=seed,
    )


def _check_random(selector: Selector, effect: Effect, *, is_counted: bool) -> None:
    if effect != Effect():
        raise Failure(
            "Random faults choose their own effects.", "To trigger one effect at random, specify a probability instead."
        )
    if is_counted:
        raise Failure("Random faults continue until they are cleared, and cannot be limited with times or skip.")
    if others := [request for request in selector.requests if request not in random_faults.EFFECTS]:
        raise Failure(
            f"There are no random faults for {others[0]} requests.",
            f"They are available for {few_of(random_faults.EFFECTS)}.",
        )


def _check_effect(requests: Iterable[str], effect: Effect) -> None:
    if effect.after_work and effect.error is None:
        raise Failure("The after-work option requires an error.", "Specify one, such as REQUEST_TIMED_OUT.")
    if effect == Effect():
        raise Failure(
            "The fault has no effect.",
            "Specify an error, a delay, a hold or another effect: see kcli cluster fault --help",
        )
    if effect.alters_response and sum(map(bool, effect._replace(delay_ms=0))) > 1:
        raise Failure(
            "A fault that corrupts or truncates a batch, or reports stale leaders, can only be combined with a delay.",
            "Add a separate fault for each other effect.",
        )
    if sum((effect.error is not None, effect.close_connection, effect.lose_response)) > 1:
        raise Failure("A fault can have only one of these effects: an error, a closed connection, a lost response.")
    if effect.throttle_ms and (effect.close_connection or effect.lose_response):
        raise Failure("A throttle time requires a response, but this fault closes the connection.")
    for request in requests if effect.throttle_ms else ():
        key = CLIENT_APIS[request]
        fields = wire.response_struct(key, wire.served_versions(key)[1]).fields
        if all(field.name != "throttle_time_ms" for field in fields):
            raise Failure(
                f"The response to {request} has no throttle time.",
                "Use a delay instead, which works for every request.",
            )


def _check_registry_effect(effect: Effect) -> None:
    if not effect.applies_to_registry:
        raise Failure(
            f"This effect does not apply to {REGISTRY} requests: {effect}.",
            "Use an error, a delay, a closed connection or a lost response.",
        )
    _check_effect((), effect)


def _check_true_error(effect: Effect, broker_count: int | None) -> None:
    if effect.error is None or effect.error not in TRUE_ERRORS:
        problem = (
            "The for-real option requires an error"
            if effect.error is None
            else f"The for-real option does not support {effect.error}"
        )
        raise Failure(f"{problem}.", f"It supports these errors: {', '.join(TRUE_ERRORS)}.")
    change = TRUE_ERRORS[effect.error].change
    if effect.after_work and change is not StateChange.APPEND:
        raise Failure(
            f"{effect.error} cannot be combined with both after-work and for-real, because processing the request "
            "would fail."
        )
    if broker_count == 1 and change in (StateChange.MOVE_LEADER, StateChange.MOVE_COORDINATOR):
        raise Failure(
            f"The for-real option needs more than one broker for {effect.error}.", "Start a cluster with three brokers."
        )


def _check_requests(selector: Selector, effect: Effect) -> None:
    """Raise Failure unless the fault's effect is possible for every API that the selector lists.

    If the selector lists no API, the effect must be possible for at least one.
    """
    possible = effect.possible_requests
    for request in selector.requests:
        if request not in possible:
            raise Failure(
                f"This effect does not apply to {request} requests: {effect}.", f"It applies to: {', '.join(possible)}."
            )
    if not selector.requests and (effect.alters_response or effect.for_real):
        kinds = selector.subject.keys()
        if not any(kinds <= subject_kinds(CLIENT_APIS[request]) for request in possible):
            _check_kinds(next(iter(possible)), selector)


def _check_whole_number(name: str, number: object, lowest: int, highest: float) -> None:
    if isinstance(number, bool) or not isinstance(number, int) or not lowest <= number <= highest:
        bounds = f"of at least {lowest}" if highest == math.inf else f"from {lowest} to {highest}"
        raise Failure(f"{name} must be an integer {bounds}, not {number!r}.")


def _plain(name: object) -> str:
    return str(name).strip().casefold().replace("_", "").replace("-", "")


def _words(kind: str) -> str:
    return kind.replace("_", " ")
