"""The doctor's output does not depend on which broker responds first."""

from tests.support.fake_admin.world import Script, World, run

CLUSTER = """broker 1
topic orders 1:1:1
log orders 0 10 10
""" + "\n".join(f"group {name} Classic consumer Empty\ncommit {name} orders 0 2" for name in "abcd")


class ReversedResponses(World):
    def list_group_offsets(self, groups):
        return super().list_group_offsets(sorted(groups, reverse=True))

    def describe_groups(self, groups):
        return super().describe_groups(sorted(groups, reverse=True))


def test_findings_and_errors_list_groups_by_name(tmp_path):
    script = Script(tmp_path)
    script.world = ReversedResponses()
    script(CLUSTER)
    script.world.away |= {"c", "d"}
    output, errors, _ = run(["doctor", "retention"], script.world, tmp_path)
    assert output.index("Group 'a'") < output.index("Group 'b'")
    assert "c, d: " in errors
