"""Runs the table of test tokens through the class with which Apache Kafka's broker validates tokens."""

import subprocess
import time
from pathlib import Path

import pytest

from tests.support.apache_kafka import kafka
from tests.support.apache_kafka.token_table import CONFIG, TABLE, UNSECURED, UNVERIFIED, Case, key_set, token

JUDGE = Path(__file__).with_name("clients") / "tokens" / "Judge.java"
ALLOWED = "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls="


@pytest.mark.long
def test_apache_kafka_accepts_the_same_oauth_tokens(tmp_path: Path) -> None:
    lines, urls = [], []
    for number, case in enumerate(TABLE.values()):
        keys = tmp_path / str(number)
        keys.write_text(key_set(case.keys))
        urls.append(keys.as_uri())
        lines.append(line({f"{CONFIG}jwks.endpoint.url": keys.as_uri(), **UNVERIFIED, **case.configs}, case))
    lines += [line({"unsecured": "", **case.configs}, case) for case in UNSECURED.values()]
    try:
        command = kafka.java(str(JUDGE), *kafka.SHORT_RUN, ALLOWED + ",".join(urls))
    except kafka.Unavailable as error:
        pytest.skip(str(error))
    result = subprocess.run(command, input="\n".join(lines), capture_output=True, text=True, timeout=60, check=False)
    verdicts = [verdict for verdict in result.stdout.splitlines() if verdict.startswith(("owner=", "refused "))]
    cases = [*TABLE.items(), *UNSECURED.items()]
    assert len(verdicts) == len(cases), result.stderr
    assert not {
        name: verdict
        for (name, case), verdict in zip(cases, verdicts, strict=True)
        if case.owner != (verdict.removeprefix("owner=") if verdict.startswith("owner=") else None)
    }


def line(configs: dict[str, str], case: Case) -> str:
    return ";".join(f"{name}={text}" for name, text in configs.items()) + "\t" + token(case, time.time_ns() / 1e9)
