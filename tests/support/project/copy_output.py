"""The schema of the JSON output of `kcli copy`."""

import json

from tests.support import ROOT

SCHEMA = json.loads((ROOT / "schemas/output/copy.schema.json").read_text())
