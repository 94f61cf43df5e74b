"""The board and the alerts of docs/reference/metrics.md ask for what nodes tell."""

import json
import re
from pathlib import Path

from tests.unit.server.metrics.conftest import LATER

DOCS = Path(__file__).parents[4] / "docs"
NAME = re.compile(r"\b(?:kafka|kcli|process)_[a-z0-9_]+")


def test_the_dashboard_uses_existing_metrics(names: set[str]) -> None:
    board = json.loads((DOCS / "reference/grafana.json").read_text())
    asked = {
        name for panel in board["panels"] for each in panel.get("targets", ()) for name in NAME.findall(each["expr"])
    }
    assert len(asked) > 25
    assert asked - LATER <= names


def test_the_page_lists_existing_metrics(names: set[str]) -> None:
    assert {*NAME.findall((DOCS / "reference/metrics.md").read_text())} - LATER <= names
