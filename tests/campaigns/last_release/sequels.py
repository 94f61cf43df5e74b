"""What the guides describe in words, as scripts: mostly a step that fails, and what the user does next.

Each runs after the commands of its page, in the same directory and on the same cluster.
"""

SEQUELS = {
    "docs/guides/topics.md": r"""
# A script undoes a change of two topics through the history.
kcli topics create audit cabs tolls
kcli configs alter audit retention.ms=-1
kcli configs alter cabs tolls retention.ms=1d
for id in $(kcli history --last 2 --json | sed -n 's/^ *"id": "\([0-9]*-.*\)",$/\1/p'); do kcli undo "$id" --yes; done
# One of several names matches no topic.
kcli topics delete cabs tols
kcli topics delete tolls tols --if-exists
kcli topics create compacted-rides --config cleanup.policy=compact
kcli delete-records compacted-rides --before latest
""",
    "docs/guides/records.md": r"""
# An import fails at a line without a key, and continues after it.
kcli topics create imported
printf 'a:1\nb:2\nc\nd:4\n' > import.txt
kcli produce imported -K: < import.txt
tail -n +4 import.txt | kcli produce imported -K:
echo '{"id": "not a number"}' | kcli produce orders --schema orders-value
# A script pages through a topic until a page is empty.
for offset in 0 2 4; do kcli consume imported -p 0 -o $offset -n 2 -e; done
""",
    "docs/guides/schema-registry.md": r"""
echo '"string"' > incompatible.avsc
kcli schemas check purchases-value incompatible.avsc
kcli schemas register purchases-value incompatible.avsc
""",
    "docs/guides/measuring.md": r"""
kcli perf produce measured --num-records 100 --throughput 1000 --min-rate 19000
# Of the workers on several machines, one cannot connect.
kcli topics create load
run="load --num-records 20 --start-at $(( ($(date +%s) + 2) * 1000 )) --json"
kcli perf produce $run > produced-1.json &
kcli perf produce $run > produced-2.json &
kcli perf produce $run -b localhost:1 > produced-3.json &
wait
kcli perf merge produced-1.json produced-2.json
kcli perf merge produced-*.json
cat produced-*.json | kcli perf merge
""",
    "docs/guides/reassign-partitions.md": r"""
# A plan cannot finish at its throttle, and is cancelled.
kcli topics create large --replica-assignment 0
kcli perf produce large --num-records 10000 --record-size 1000
echo '{"version": 1, "partitions": [{"topic": "large", "partition": 0, "replicas": [1]}]}' > slow.json
kcli reassign execute slow.json --throttle 1kB
kcli reassign verify slow.json --strict
kcli reassign cancel slow.json
kcli reassign verify slow.json --strict
kcli topics delete large
""",
    "docs/guides/leader-election.md": r"""
# The preferred replica is down.
kcli cluster stop 1
kcli leader-election preferred tickets -p 0
kcli leader-election preferred tickets --wait 1s
kcli cluster start 1
kcli leader-election preferred --wait 1m
""",
    "docs/guides/looking-into-logs.md": r"""
kcli log explain orders-0 99999
""",
}
