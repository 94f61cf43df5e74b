"""kcli groups: the JSON of its subcommands. Their text is in tests/golden/groups."""

import json

import pytest

from kcli.files import documents
from tests.support.fake_admin.world import Script, run

CLUSTER = """broker 1
topic orders 1:1:1 -:1:
log orders 0 0 20
group billing Classic consumer Stable
member billing m-1 orders:0,1
commit billing orders 0 12
share jobs Empty
begin jobs orders 0 12 3"""


@pytest.mark.parametrize(
    ("line", "schema"),
    [
        ("groups list", "groups"),
        ("groups describe", "groups"),
        ("groups describe billing jobs --members", "groups"),
        ("groups reset billing --to earliest --dry-run", "consumer-groups"),
        ("groups reset jobs --to earliest", "share-groups"),
        ("groups delete jobs", "share-groups"),
    ],
)
def test_json_matches_its_schema(line, schema, tmp_path):
    script = Script(tmp_path)
    script(CLUSTER)
    out, _, _ = run([*line.split(), "--json"], script.world, tmp_path)
    documents.check(json.loads(out), f"output/{schema}", "the output")
