"""The table of tokens, put to the class that Apache Kafka's broker checks them with."""

import subprocess
import time
from pathlib import Path

import pytest

from tests.support import kafka
from tests.support.token_table import SETTING, TABLE, UNSECURED, UNVERIFIED, Row, key_set, token

JUDGE = Path(__file__).with_name("clients") / "tokens" / "Judge.java"
ALLOWED = "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls="


def test_apache_kafka_takes_the_same_tokens(tmp_path: Path) -> None:
    lines, urls = [], []
    for number, row in enumerate(TABLE.values()):
        keys = tmp_path / str(number)
        keys.write_text(key_set(row.keys))
        urls.append(keys.as_uri())
        lines.append(line({f"{SETTING}jwks.endpoint.url": keys.as_uri(), **UNVERIFIED, **row.settings}, row))
    lines += [line({"unsecured": "", **row.settings}, row) for row in UNSECURED.values()]
    try:
        command = kafka.java(str(JUDGE), *kafka.SHORT_RUN, ALLOWED + ",".join(urls))
    except kafka.Unavailable as error:
        pytest.skip(str(error))
    result = subprocess.run(command, input="\n".join(lines), capture_output=True, text=True, timeout=60, check=False)
    answers = [answer for answer in result.stdout.splitlines() if answer.startswith(("owner=", "refused "))]
    rows = [*TABLE.items(), *UNSECURED.items()]
    assert len(answers) == len(rows), result.stderr
    assert not {
        name: answer
        for (name, row), answer in zip(rows, answers, strict=True)
        if row.owner != (answer.removeprefix("owner=") if answer.startswith("owner=") else None)
    }


def line(settings: dict[str, str], row: Row) -> str:
    return ";".join(f"{name}={text}" for name, text in settings.items()) + "\t" + token(row, time.time_ns() / 1e9)
