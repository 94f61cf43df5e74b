"""The options and words of other programs and earlier releases that `kcli reassign-partitions` accepts or explains."""

from kcli.command_line.declaration import Spellings

SPELLINGS = Spellings(
    aliases={"undo": "rollback"},
    hints={
        **dict.fromkeys(
            ("-f", "--file", "--plan", "--json-file"),
            "Write the plan after the action: kcli reassign execute plan.json",
        ),
        **dict.fromkeys(("-o", "--out", "--output-file", "--save"), "To save a generated plan: --plan-file FILE"),
        **dict.fromkeys(("--to", "--to-brokers", "--target"), "Run: kcli reassign generate TOPIC --brokers 0,1,2"),
        **dict.fromkeys(("--rate", "--limit", "--bandwidth"), "To limit the replication traffic: --throttle 50MB"),
        "--topics": "Write the topics after the action: kcli reassign generate orders payments",
        "--all": "For all topics, omit the topic. To cancel all reassignments: kcli reassign stop",
        "--all-topics": "For all topics, omit the topic: kcli reassign generate --brokers 0,1,2",
        **dict.fromkeys(
            ("plan", "create", "propose", "move"),
            "Run: kcli reassign generate TOPIC --brokers 0,1,2 --plan-file plan.json",
        ),
        **dict.fromkeys(("run", "start"), "Run: kcli reassign execute plan.json"),
        **dict.fromkeys(
            ("progress", "show", "describe", "watch", "wait", "check"),
            "Run: kcli reassign status, or kcli reassign verify plan.json --wait",
        ),
        **dict.fromkeys(("abort", "kill"), "Run: kcli reassign cancel plan.json, or kcli reassign stop for all"),
        **dict.fromkeys(
            ("decommission", "remove-broker"), "To move all replicas off a broker: kcli reassign drain BROKER"
        ),
        "pause": "To slow the reassignments down: kcli reassign throttle 1MB. To cancel them: kcli reassign stop",
        "revert": "Run: kcli reassign rollback",
    },
)
