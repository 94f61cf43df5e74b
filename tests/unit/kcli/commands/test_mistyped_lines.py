"""With any word on its command line, a command either works or explains the error in a sentence."""

import random
from pathlib import Path

import pytest

from tests.support.fake_admin.world import Script, run

WORLD = """\
broker 1 2
topic t 1:1:1 2:2:2
log t 0 0 9
acl TOPIC t User:ann READ
group app Classic consumer Empty
commit app t 0 3
group queue Share share Empty
begin queue t 0 3
file records.json '{"partitions":[{"topic":"t","partition":0,"offset":1}]}'
file plan.json '{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[2]}]}'
file offsets.csv 't,0,1'
file login 'a=b'"""
LINES = """\
acls --add --allow-principal User:bob --operation Read --topic t
acls --remove --allow-principal User:ann --operation Read --topic t --force
acls check --principal User:ann --operation Read --topic t --group g --host 10.0.0.1
configs --alter --topic t --add-config retention.ms=5
configs --alter --user ann --add-config SCRAM-SHA-256=[iterations=4096,password=x]
configs --alter --user u --client-defaults --add-config request_percentage=5
configs --describe --entity-type brokers --entity-name 1
configs diff --topic t --broker 1
consumer-groups --reset-offsets --group app --topic t:0 --to-offset 2 --execute
consumer-groups --reset-offsets --group app --all-topics --by-duration PT5H --dry-run
consumer-groups --reset-offsets --group app --from-file offsets.csv --execute
consumer-groups copy app new --topic t
share-groups --reset-offsets --group queue --topic t --to-datetime 2026-01-01T00:00:00 --execute
reassign --execute --reassignment-json-file plan.json --throttle 5
reassign --generate --topics-to-move-json-file plan.json --broker-list 1,2
reassign set-rf --topic t 2
delete-records --offset-json-file records.json --dry-run
streams-application-reset --application-id app --input-topics t --to-offset 3
context set prod --bootstrap-server a:1 --command-config login
topics --create --topic n --partitions 3 --config a=b
topics --create --topic n --replica-assignment 1:2,2:1
topics --delete --topic t.*""".splitlines()
WORDS = (
    *(
        "",
        " ",
        ",",
        "=",
        ":",
        "-",
        "*",
        "[",
        "]",
        "(",
        "\\",
        "'",
        "%s",
        "{}",
        "\n",
        "\x1b[31m",
        "é",
        "\udce4",
        "x" * 300,
    ),
    *("0", "-1", "9" * 30, "1.5", "nan", "1e400", "0x1", "true", "t:0,1", "t:x", "a{9999}", "a,b", "a=b", "a=[b,c]"),
    *(
        "@/none",
        "@./login",
        "plan.json",
        "offsets.csv",
        "none",
        "P",
        "PT1H",
        "2026-02-30T00:00:00",
        "::1",
        "h:1",
        "1:2",
    ),
    *("SCRAM-SHA-512=[password=]", "SCRAM-SHA-512=[iterations=x,password=y]", "User:*", "topics", "All"),
)


@pytest.mark.parametrize("line", LINES)
@pytest.mark.slow
def test_mistyped_lines_never_crash(line: str, tmp_path: Path) -> None:
    chance = random.Random(line)
    for _ in range(12):
        words = line.split()
        at = chance.choice([at for at, word in enumerate(words) if at and not word.startswith("-")])
        words[at] = chance.choice(WORDS)
        script = Script(tmp_path)
        script(WORLD)
        out, err, code = run(words, script.world, tmp_path)
        assert code in (0, 1, 2), words
        assert out or err or code == 0, words
