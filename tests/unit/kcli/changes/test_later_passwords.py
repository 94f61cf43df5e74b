"""No undo deletes a password that was set after its change."""

import pytest

from kcli.changes import journal
from kcli.changes.config_journal import JOURNAL
from tests.support.fake_admin.world import Script
from tests.support.running.terminal import Keyboard

SET = "kcli configs --alter --user ann --add-config SCRAM-SHA-512=[iterations=4096,password=secret]"
DELETE = "kcli configs --alter --user ann --delete-config SCRAM-SHA-512"
MANIFEST = r"""file users.yaml 'users:\n  ann:\n    scram-sha-512: "${PASSWORD}"'"""
APPLY = "kcli manifest apply users.yaml --set-passwords --yes"


@pytest.fixture
def script(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    monkeypatch.setenv("PASSWORD", "secret")
    script = Script(tmp_path)
    script(f"broker 1\n{MANIFEST}")
    return script


def first_entry(tool):
    return min(journal.entry_ids(tool), key=journal.entry_order)


@pytest.mark.parametrize("later", [[SET], [DELETE, SET], ["kcli configs undo --yes", SET], [APPLY]])
def test_the_undo_of_an_added_password_keeps_a_later_one(script, later):
    for line in (SET, *later):
        script(line)
    output = script(f"kcli configs undo {first_entry('configs')} --yes")
    assert "The password of ann was changed again by " in output
    assert "ann" in script.world.passwords
    script(output[output.rindex("kcli configs alter") :].splitlines()[0])
    assert not script.world.passwords.get("ann")


@pytest.mark.parametrize(
    "later",
    [
        [SET.replace("ann", "bob")],
        [SET.replace("512", "256"), "kcli configs undo --yes"],
        ["kcli configs --alter --user ann --add-config request_percentage=5"],
        [DELETE],
    ],
)
def test_other_changes_do_not_prevent_the_undo_of_an_added_password(script, later):
    for line in (SET, *later):
        script(line)
    assert "exit 1" not in script(f"kcli configs undo {first_entry('configs')} --yes")
    assert not script.world.passwords.get("ann")


@pytest.mark.parametrize(
    ("addition", "undo"), [(SET, "kcli configs undo"), (SET, "kcli undo"), (APPLY, "kcli manifest undo")]
)
def test_a_script_needs_yes_to_delete_a_password_that_another_machine_may_have_changed(script, addition, undo):
    script(addition)
    assert "from another machine" in script(f"{undo} --dry-run")
    output = script(undo)
    assert "from another machine" in output
    assert "To confirm, add --yes." in output
    assert "SCRAM-SHA-512" in script.world.passwords["ann"]
    script(f"{undo} --yes")
    assert not script.world.passwords.get("ann")


def test_the_undo_of_a_manifest_keeps_a_later_password(script):
    script(APPLY)
    script(SET)
    output = script(f"kcli manifest undo {first_entry('manifest')} --yes")
    assert "its SCRAM-SHA-512 password has since been changed again and remains" in output
    assert "SCRAM-SHA-512" in script.world.passwords["ann"]


def test_a_password_that_is_changed_while_the_prompt_is_open_is_kept(script, monkeypatch):
    script(SET)
    added = JOURNAL.get(first_entry("configs"))

    class SlowKeyboard(Keyboard):
        def readline(self, *_):
            JOURNAL.add(added.cluster_id, "alter", **added.details, former={}, new={})
            return super().readline()

    SlowKeyboard("y\n", monkeypatch)
    output = script("kcli configs undo")
    assert "from another machine" in output
    assert "Restore these values of user ann" in output
    assert "The password of ann was changed again" in output
    assert "SCRAM-SHA-512" in script.world.passwords["ann"]
