"""The check of dead-letter topics. If one is misconfigured, brokers silently drop its records (KIP-1191)."""

import re
from collections.abc import Iterator, Sequence

from kcli.doctor.model import WARNING, DeadLetterSetup, Fact, Finding, Name, Snapshot
from kcli.doctor.plan.naming import alter_topic, names

CHECK = "dead-letters"
TOPIC_NAME = "errors.deadletterqueue.topic.name"
COPIES = "errors.deadletterqueue.copy.record.enable"
ENABLE = "errors.deadletterqueue.group.enable"
POLICY = "cleanup.policy"
PREFIX = "errors.deadletterqueue.topic.name.prefix"
AUTO_CREATE = "errors.deadletterqueue.auto.create.topics.enable"
GROUP_CONFIGS = (TOPIC_NAME, COPIES)
TOPIC_CONFIGS = (ENABLE, POLICY)
BROKER_CONFIGS = (PREFIX, AUTO_CREATE)
SHARE_VERSION = "share.version"
FIRST_LEVEL = 2
LOST = "Dead-letter records of {groups group} are being lost: "
ILLEGAL_CHARACTER = re.compile(r"[^a-zA-Z0-9._-]")
MAX_NAME_LENGTH = 249


def dead_letters(snapshot: Snapshot) -> Iterator[Finding]:
    setups = snapshot.dead_letters
    if setups and snapshot.share_version is not None and snapshot.share_version < FIRST_LEVEL:
        facts: dict[str, Fact] = {"groups": names(setup.group for setup in setups), "level": snapshot.share_version}
        message = f"{LOST}they require {SHARE_VERSION} {FIRST_LEVEL}, but the cluster has {{level}}."
        command = ("features", "upgrade", "--feature", f"{SHARE_VERSION}={FIRST_LEVEL}")
        yield Finding(
            check=CHECK,
            severity=WARNING,
            message=message,
            facts=facts,
            advice="When all nodes run Kafka 4.4 or later:",
            commands=(command,),
        )
    by_topic: dict[str, list[DeadLetterSetup]] = {}
    for setup in setups:
        by_topic.setdefault(setup.topic, []).append(setup)
    for topic in sorted(by_topic):
        yield from _topic_findings(snapshot, by_topic[topic])


def _topic_findings(snapshot: Snapshot, setups: Sequence[DeadLetterSetup]) -> Iterator[Finding]:
    """Yield the problems of one dead-letter topic, given the setups of the groups that use it."""
    topic = setups[0].topic
    configs = setups[0].topic_configs
    facts: dict[str, Fact] = {"groups": names(setup.group for setup in setups), "topic": Name(topic)}
    prefixes = _broker_values(snapshot, PREFIX)
    missing_prefixes = [prefix for prefix in prefixes if not topic.startswith(prefix)]
    if missing_prefixes or not setups[0].is_legal_name:
        yield _wrong_name(setups, facts, max(prefixes, key=len, default=""), lacks_prefix=bool(missing_prefixes))
    elif configs is None:
        if "false" in _broker_values(snapshot, AUTO_CREATE):
            message = f"{LOST}topic {{topic}} does not exist, and brokers are not allowed to create it."
            yield Finding(
                check=CHECK,
                severity=WARNING,
                message=message,
                facts=facts,
                advice="Create it:",
                commands=(_create_topic(topic),),
                fixable=True,
            )
    else:
        if configs.get(ENABLE) == "false":
            message = f"{LOST}topic {{topic}} is not enabled as a DLQ."
            command = alter_topic(topic, "--add-config", f"{ENABLE}=true")
            yield Finding(
                check=CHECK,
                severity=WARNING,
                message=message,
                facts=facts,
                advice="If it is the right topic, enable it:",
                commands=(command,),
            )
        keyless = names(setup.group for setup in setups if not setup.copies_records)
        if keyless and "compact" in (configs.get(POLICY) or ""):
            message = f"{LOST}topic {{topic}} is compacted and rejects them because they have no keys."
            command = alter_topic(topic, "--add-config", f"{POLICY}=delete")
            advice = "If time-based retention is acceptable for this topic:"
            yield Finding(
                check=CHECK,
                severity=WARNING,
                message=message,
                facts=facts | {"groups": keyless},
                advice=advice,
                commands=(command,),
            )


def _wrong_name(
    setups: Sequence[DeadLetterSetup], facts: dict[str, Fact], prefix: str, *, lacks_prefix: bool
) -> Finding:
    better_name = (prefix + ILLEGAL_CHARACTER.sub("-", setups[0].topic.removeprefix(prefix)))[:MAX_NAME_LENGTH]
    reason = "the name {topic} does not begin with {prefix}." if lacks_prefix else "{topic} is not a valid topic name."
    changes = (
        ("configs", "--alter", "--entity-type", "groups", "--entity-name", setup.group,
         "--add-config", f"{TOPIC_NAME}={better_name}")
        for setup in setups
    )  # fmt: skip
    commands = (_create_topic(better_name), *changes)
    return Finding(
        check=CHECK,
        severity=WARNING,
        message=LOST + reason,
        facts=facts | {"prefix": Name(prefix)},
        advice="Use another topic:",
        commands=commands,
    )


def _create_topic(topic: str) -> tuple[str, ...]:
    return "topics", "--create", "--if-not-exists", "--topic", topic, "--config", f"{ENABLE}=true"


def _broker_values(snapshot: Snapshot, name: str) -> set[str]:
    """The values that brokers have for a config; empty if it is not known."""
    configs = (by_name[name] for by_name in snapshot.broker_configs.values() if name in by_name)
    return {config.value for config in configs if config.value is not None}
