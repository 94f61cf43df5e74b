"""The step of the workflow `release` that compares a tag with the repository. Otherwise only a tag would run it."""

import os
import re
import subprocess

import pytest
import yaml

from tests.support import ROOT
from tests.support.machines.systems import need_program


@pytest.fixture
def accepts(tmp_path):
    steps = yaml.safe_load((ROOT / ".github/workflows/release.yml").read_text())["jobs"]["sdist"]["steps"]
    (script,) = [step["run"] for step in steps if step.get("name") == "Check the version"]

    def run(tag, built_version, changelog):
        (tmp_path / "dist").mkdir()
        (tmp_path / "dist" / f"kcli_kafka-{built_version}.tar.gz").touch()
        (tmp_path / "CHANGELOG.md").write_text(changelog)
        environment = {**os.environ, "GITHUB_REF_NAME": tag}
        return (
            subprocess.run([need_program("bash"), "-ec", script], cwd=tmp_path, env=environment, check=False).returncode
            == 0
        )

    return run


def test_the_newest_release_of_the_changelog_is_accepted(accepts):
    changelog = (ROOT / "CHANGELOG.md").read_text()
    version = re.search(r"^## ([\d.]+)", changelog, re.MULTILINE)[1]
    assert accepts(version, version, changelog)


@pytest.mark.parametrize(
    ("built_version", "heading"),
    [("1.2.3", "## 1.2.3"), ("1.2.3", "## 1.2.30 (2027-01-31)"), ("1.2.2", "## 1.2.3 (2027-01-31)")],
)
def test_a_tag_needs_a_package_and_a_dated_heading_of_its_version(accepts, built_version, heading):
    assert not accepts("1.2.3", built_version, heading)
