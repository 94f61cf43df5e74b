"""What a machine remembers of the throttles that it has set."""

from kcli.client.model import ConfigChange
from kcli.client.model.moves import ConfigKey
from kcli.reassignments.throttles import marks, own_throttles
from kcli.reassignments.throttles.marks import OwnThrottle
from kcli.reassignments.throttles.throttle_configs import LEADER_RATE, LEADERS


def test_a_release_does_not_forget_a_rate_that_another_process_has_saved_since(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    key = ConfigKey("broker", "1", LEADER_RATE)
    newer = {key: OwnThrottle(("009",), replaced="77")}
    own_throttles.update("here", newer)
    own_throttles.update("here", {key: None}, previous={key: OwnThrottle(("05",))})
    assert own_throttles.read("here") == newer


def test_an_item_whose_mark_was_never_seen_is_subtracted_in_both_spellings():
    key = ConfigKey("topic", "t", LEADERS)
    changes = {key: ConfigChange(LEADERS, "00:1,02:1", "subtract")}
    assert marks.as_stored(changes, {key: OwnThrottle(("00:1",))})[key].value == "00:1,02:1,0:1"
