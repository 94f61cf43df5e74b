"""Golden texts of commands: a cluster in memory, a command, its output."""

from pathlib import Path

import pytest

from tests.support.fake_admin.world import Script
from tests.support.golden_files import datadriven

OTHERS = ("questions", "programs", "refusals", "explained", "containers")  # these have tests of their own
TEXTS = sorted(path for path in Path(__file__).parent.glob("*/*.txt") if path.parent.name not in OTHERS)


@pytest.mark.parametrize("path", TEXTS, ids=lambda path: f"{path.parent.name}/{path.stem}")
def test_command_output_matches_its_golden_file(path: Path, tmp_path: Path, rewrite: bool) -> None:
    script = Script(tmp_path)
    datadriven.run(path, lambda line: script(line).replace(str(tmp_path), "HOME"), rewrite=rewrite)
