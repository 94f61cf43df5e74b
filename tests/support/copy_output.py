"""The schema of the JSON output of `kcli copy`."""

import json
from pathlib import Path

SCHEMA = json.loads((Path(__file__).parents[2] / "schemas/output/copy.schema.json").read_text())
