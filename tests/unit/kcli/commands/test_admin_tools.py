"""The JSON output of the smaller admin tools matches their schemas."""

import json
from pathlib import Path

import jsonschema
import pytest

from tests.support.fake_admin.world import Script, run

SCHEMAS = Path(__file__).parents[4] / "schemas/output"
CLUSTER = "broker 1 2 3\ntopic orders 1:12:12 2:21:21\n"
TOKEN = "kcli delegation-tokens --create --max-life-time-period -1"
SECRET = "c2VjcmV0IDE="


@pytest.mark.parametrize(
    ("world", "line", "code"),
    [
        ("", "log-dirs", 0),
        ("", "log-dirs --describe --topic-list orders", 0),
        ("offline /data/2\nmute 1", "log-dirs", 1),
        ("acl TOPIC orders User:ann READ", "acls --list --principal User:ann", 0),
        ("", "acls --add --allow-principal User:ann --topic orders", 0),
        ("acl TOPIC orders User:ann READ", "acls --remove --topic orders --force", 0),
        ("", "acls history", 0),
        ("", "client-metrics --alter --name m --interval 1000 --match= --dry-run", 0),
        ("", "delegation-tokens --create --max-life-time-period 5000 --renewer-principal User:bob", 0),
        ("", "delegation-tokens --create --max-life-time-period 5000 --dry-run", 0),
        ("pushes 1 shop requests{node=1}=5", "client-metrics --received", 0),
        (TOKEN, "delegation-tokens --describe", 0),
        (TOKEN, f"delegation-tokens --renew --hmac {SECRET} --renew-time-period 5000", 0),
        (TOKEN, f"delegation-tokens --expire --hmac {SECRET} --expiry-time-period 0 --dry-run", 0),
        (TOKEN, "delegation-tokens --renew --token-id token-1 --renew-time-period 5000", 0),
        ("kcli topics --delete --topic orders", "topics undo", 0),
        ("kcli topics --delete --topic orders", "topics history", 0),
        ("topic pays 1:1:1\nset orders retention.ms=5", "configs copy orders pays", 0),
        ("move orders 0 +3 -1", "reassign-partitions stop", 0),
        ("log orders 0 0 9", "streams-application-reset --application-id a --input-topics orders,none", 1),
        ("log orders 0 0 9", "replica-verification --once --time -1", 0),
        ("", "features describe", 0),
        ("", "features upgrade --feature x.version=5", 0),
        ("", "features disable --feature metadata.version", 1),
        ("kcli features disable --feature share.version", "features undo", 0),
        ("kcli features disable --feature share.version", "features history", 0),
        ("", "features version-mapping", 0),
        ("", "features feature-dependencies --feature group.version=1", 0),
        ("speaks 1 1:20:21 19:0:1 500:0:3\nmute 2", "broker-api-versions", 1),
        ("mute 2", "cluster api-versions", 1),
        ("", "cluster unregister-controller --id 4", 0),
    ],
)
def test_json_matches_its_schema(world: str, line: str, code: int, tmp_path: Path) -> None:
    script = Script(tmp_path)
    script(CLUSTER + world)
    words = line.split()
    out, _, ended = run([*words, "--output", "json"], script.world, tmp_path)
    assert ended == code
    schema = json.loads((SCHEMAS / f"{words[0]}.schema.json").read_text())
    jsonschema.Draft202012Validator(schema).validate(json.loads(out))
