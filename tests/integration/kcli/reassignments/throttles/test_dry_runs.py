"""Which throttles a command would change, as its dry run says, and which ones other copies still need."""

import json

import pytest

from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from tests.campaigns.reassignments.cluster import FOLLOWER_RATE, LEADER_RATE
from tests.campaigns.reassignments.shell import APPLY

UNSEEN_COPIES = "Controllers do not report whether a replica that is catching up, or moving to another disk, uses them."


@pytest.mark.parametrize(
    ("seconds", "line", "target", "topics"),
    [(200, "apply PLAN", (1,), ["topic a"]), (0, "apply PLAN --force --throttle 50MB", (1, 0, 2), ["topic a"])],
    ids=["in place", "replaced"],
)
def test_a_dry_run_names_the_throttle_of_a_colleagues_move_that_the_run_clears(
    story, ann, bob, seconds, line, target, topics
):
    story.topic("a", (0,))
    bob("execute PLAN --throttle 1MB", a=[(1,)])
    story.play(seconds)
    changes = ann.data(f"{line} --dry-run", a=[target])["wouldChange"]
    places = [change.removeprefix("clear the throttle of ") for change in changes if "throttle" in change]
    assert places == ["broker 0", "broker 1", *topics]
    ann(f"{line} {APPLY}", a=[target])
    assert story.configs().keys().isdisjoint(place.split()[1] for place in places)


def test_the_dry_run_of_a_rollback_lists_no_throttle_that_stays(story, ann, bob):
    story.topic("a", (0,))
    story.topic("b", (0,))
    story.cluster.configs["broker", "1"] |= dict.fromkeys((LEADER_RATE, FOLLOWER_RATE), "1000")
    ann("execute PLAN --throttle 1000", a=[(1, 3)])
    bob("execute PLAN --throttle 1000 --additional", b=[(2,)])
    releases = [change for change in ann.data("rollback --dry-run")["wouldChange"] if "throttle" in change]
    assert releases == ["clear the throttle of broker 3", "clear the throttle of topic a"]
    ann(f"rollback {APPLY}")
    assert story.configs().keys() == {"0", "1", "2", "b"}


@pytest.mark.parametrize("line", ["stop", "cancel PLAN"])
def test_the_dry_run_of_an_unthrottled_cancellation_clears_nothing(story, ann, permanent, line):
    ann("execute PLAN", a=[(1,)])
    assert ann.data(f"{line} --dry-run", a=[(1,)])["wouldChange"] == ["cancel the move of a-0"]


@pytest.mark.parametrize(
    ("line", "notes"),
    [
        (
            "cancel PLAN",
            [
                "Would clear the throttles on topic a.",
                "Would keep the throttles on brokers 0,1 and topic b while other copies use them.",
            ],
        ),
        (
            "--cancel --reassignment-json-file PLAN",
            [
                "Would clear the throttles on brokers 0,1 and topic a.",
                "Warning: other copies would lose the throttle on brokers 0,1. To keep it, add --preserve-throttles.",
            ],
        ),
        (
            "cancel PLAN --bootstrap-controller c:9093",
            [
                f"Would clear any throttles on topic a. {UNSEEN_COPIES}",
                "Would keep the throttles on brokers 0,1 and topic b while other copies use them.",
            ],
        ),
        (
            "--cancel --reassignment-json-file PLAN --bootstrap-controller c:9093",
            [
                f"Would clear any throttles on brokers 0,1,2,3 and topic a. {UNSEEN_COPIES}",
                "Warning: other copies would lose the throttle on brokers 0,1. To keep it, add --preserve-throttles.",
            ],
        ),
        ("cancel PLAN --preserve-throttles", []),
        ("stop", ["Would clear the throttles on brokers 0,1 and topics a,b."]),
    ],
)
def test_the_dry_run_of_a_cancellation_says_what_happens_to_shared_throttles(story, ann, line, notes):
    story.topic("a", (0,))
    story.topic("b", (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,)], b=[(1,)])
    assert ann(f"{line} --dry-run", a=[(1,)])[1].splitlines() == notes


@pytest.mark.parametrize(
    ("line", "other_throttle", "throttled"),
    [
        ("cancel PLAN", "--throttle 1MB", {"0", "2", "b"}),
        ("cancel PLAN", "", set()),
        ("--cancel --reassignment-json-file PLAN", "--throttle 1MB", {"b"}),
    ],
)
def test_cancel_at_a_controller_keeps_the_throttles_that_another_move_uses(
    story, ann, bob, line, other_throttle, throttled
):
    story.topic("a", (0,))
    story.topic("b", (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,)])
    bob(f"execute PLAN --additional {other_throttle}", b=[(2,)])
    _, errors = ann(f"{line} --bootstrap-controller c:9093", a=[(1,)])
    assert (story.configs().keys(), [*story.cluster.moving]) == (throttled, [("b", 0)])
    assert ("The throttle on broker 0 and topic b remains for other copies." in errors) == ("0" in throttled)


def test_cancel_at_a_controller_keeps_the_throttle_of_another_partition_of_its_topic(story, ann):
    story.topic("a", (0,), (2,))
    ann("execute PLAN --throttle 1MB", a=[(1,), (3,)])
    ann("cancel PLAN --bootstrap-controller c:9093", a=[(1,)])
    assert story.configs().keys() == {"2", "3", "a"}


def test_a_dry_run_says_that_it_could_not_read_the_throttles(story, ann):
    def time_out(name, arguments, is_done):
        if name == "describe_configs" and arguments[0][0].kind == "broker":
            raise BrokerError(ErrorCode.REQUEST_TIMED_OUT)

    story.topic("a", (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,)])
    story.ann.admin.interfere = time_out
    assert ann("stop --dry-run")[1].startswith("It is unknown which throttles would be cleared: ")


def test_the_dry_run_of_an_idle_stop_names_leftover_throttles(story, ann):
    story.topic("a", (0,))
    ann("execute PLAN --throttle 50MB", a=[(1,)])
    story.play(10)
    output, errors = ann("stop --dry-run --json")
    assert (json.loads(output)["wouldChange"], errors) == (
        ["clear the throttles"],
        "Would clear the throttles on brokers 0,1 and topic a.\n",
    )
    ann("stop --yes")
    assert (story.configs(), ann("stop --dry-run")[1]) == ({}, "")


def test_the_dry_run_of_execute_names_the_throttles_of_a_plan_that_copies_nothing(story, ann):
    story.topic("a", (0, 1))
    output, errors = ann("execute PLAN --throttle 5MB --dry-run --json", a=[(1, 0)])
    assert json.loads(output)["wouldChange"] == ["move a-0 from 0,1 to 1,0"]
    assert "Would set the throttles on brokers 0,1 and topic a." in errors.splitlines()
    assert "Would set" not in ann("execute PLAN --dry-run", a=[(1, 0)])[1]


@pytest.mark.parametrize("line", ["cancel PLAN", "stop"])
def test_a_dry_run_names_the_throttle_of_a_broker_that_is_down(story, ann, line):
    story.topic("a", (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,)])
    story.cluster.kill_broker(1)
    assert ann(f"{line} --dry-run", a=[(1,)])[1].splitlines() == [
        "Would clear the throttles on broker 0 and topic a.",
        "Would keep the throttles on broker 1, because a broker that is down cannot be changed.",
    ]


def test_the_dry_run_of_a_rollback_names_the_throttles_that_depend_on_other_plans(story, ann):
    story.topic("a", (0,))
    story.topic("b", (0,))
    ann("execute PLAN --throttle 1MB", a=[(1,)])
    assert "the throttles on" not in ann("rollback --dry-run")[1]
    ann("execute PLAN --throttle 1MB --additional", b=[(2,)])
    first_id = ann.data("history")["entries"][0]["id"]
    assert ann(f"rollback {first_id} --dry-run")[1].splitlines()[-1] == (
        "Would keep the throttles on brokers 0,2 and topic b while other copies use them."
    )


def test_a_dry_run_omits_the_throttles_of_a_move_that_cannot_be_cancelled(story, ann, half_cancellable):
    changes = ann.data("rollback --dry-run", exit_code=1)["wouldChange"]
    releases = [change for change in changes if "throttle" in change]
    assert releases == ["clear the throttle of broker 3", "clear the throttle of topic a"]
    ann(f"rollback {APPLY}", exit_code=1)
    assert story.configs().keys() == {"0", "1", "2", "b"}


def test_a_dry_run_lists_a_topic_whose_other_partition_stays_throttled(story, ann):
    story.topic("a", (0,), (0,))
    ann("execute PLAN --throttle 5MB", a=[(1,)])
    ann("execute PLAN --throttle 5MB --additional", a=[None, (1,)])
    story.cluster.finish_copy(story.cluster.partition(("a", 0)), 1)
    previous_lists = story.configs()["a"]
    assert "clear the throttle of topic a" in ann.data("apply PLAN --dry-run", a=[(1,)])["wouldChange"]
    ann(f"apply PLAN {APPLY}", a=[(1,)])
    assert story.configs()["a"] != previous_lists


def test_a_dry_run_lists_a_topic_whose_whole_lists_the_finished_plan_has_written(story, ann):
    story.topic("a", (0,), (0,))
    ann("execute PLAN --throttle 5MB", a=[(1,)])
    ann("execute PLAN --throttle 5MB --additional", a=[None, (1,)])
    story.cluster.finish_copy(story.cluster.partition(("a", 1)), 1)
    previous_lists = story.configs()["a"]
    assert "clear the throttle of topic a" in ann.data("apply PLAN --dry-run", a=[None, (1,)])["wouldChange"]
    ann(f"apply PLAN {APPLY}", a=[None, (1,)])
    assert story.configs()["a"] != previous_lists


def test_a_dry_run_does_not_rely_on_the_end_of_a_shorter_plan(story, ann):
    story.topic("a", (0,), megabytes=40)
    story.topic("b", (0,))
    ann("execute PLAN --throttle 5MB", a=[(1,)])
    ann("execute PLAN --throttle 5MB --additional", b=[(1,)])
    output, errors = ann("apply PLAN --dry-run", b=[(1,)])
    assert "clear the throttle of broker 1" not in output
    assert "Would keep the throttles on brokers 0,1 and topic a while other copies use them." in errors
    ann(f"apply PLAN {APPLY}", b=[(1,)])
    assert "1" not in story.configs()


def test_a_partition_that_a_new_replica_leads_can_be_copied_only_to_its_present_target(ann, half_cancellable):
    for order in (1, 0), (0, 1):
        assert "cannot be copied" not in ann("apply PLAN --dry-run", b=[order])[1]
    assert "cannot be copied" in ann(f"apply PLAN --force {APPLY}", b=[(3,)], exit_code=1)[1]
