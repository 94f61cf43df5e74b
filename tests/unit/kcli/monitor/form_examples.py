"""Examples of each form's fields, with the commands that they stand for."""

import shlex

EXAMPLES = {
    "create-topic topic=a partitions=3 retention=2d 'settings=segment.bytes = 1MiB'": "topics --create --topic a "
    "--partitions 3 --config retention.ms=172800000 --config segment.bytes=1048576",
    "delete-topic topic=--yes": "topics --delete --topic=--yes",
    "add-partitions topic=a partitions=6": "topics --alter --topic a --partitions 6",
    "empty-topic topic=a which=all": "delete-records --topic a --before latest",
    "empty-topic topic=a which=old before=-7d": "delete-records --topic a --before=-7d",
    "send topic=a value=1 valueAs=schema": "console-producer --topic a --input json --schema topic",
    "send topic=a value=1 valueAs=schema 'valueSchema=7 shop.Order'": "console-producer --topic a --input json "
    "--schema 7 --value-type shop.Order",
    "replay topic=a origin=b reason=c max=1": "dead-letters replay --topic a --origin b --reason c --max 1",
    "replay topic=a partition=0 offset=96 again=yes": "dead-letters replay --topic a --letter 0/96 --again",
    "send topic=a partition=automatic partitioner=consistent_random": "console-producer --topic a --input json "
    "--command-property partitioner=consistent_random",
    "send-again topic=a record={}": "console-producer --topic a --input json",
    "topic-setting topic=a setting=b.ms value=forever": "configs --alter --topic a --add-config b.ms=-1",
    "topic-setting topic=a setting=b value=c,d=e": "configs --alter --topic a --add-config b=[c,d=e]",
    "broker-setting broker=1 scope=cluster setting=a reset=yes": "configs --alter --broker-defaults --delete-config a",
    "log-level broker=1 setting=root value=WARN": "configs --alter --broker-logger 1 --add-config root=WARN",
    "copy-settings topic=a to=b": "configs copy a b",
    "reset group=g to=end": "consumer-groups --reset-offsets --group g --all-topics --to-latest --execute",
    "reset group=--yes to=shift shift=-5 topic=a 'partitions=0, 1'": "consumer-groups --reset-offsets --group=--yes "
    "--topic a:0,1 --shift-by=-5 --execute",
    "reset group=g to=time time=-1h topic=a partitions=all": "consumer-groups --reset-offsets --group g --topic a "
    "--to-datetime=-1h --execute",
    "reset group=g to=time time=09:00+02:00": "groups reset --group g --to 09:00+02:00",
    "balance 'throttle=50MB per second'": "reassign balance --execute --watch --throttle 50MB",
    "balance throttle=auto": "reassign balance --execute --watch --throttle auto",
    "balance throttle=-1": "reassign balance --execute --watch --throttle=-1",
    "replay topic=a max=all": "dead-letters replay --topic a",
    "add-acl principal=ann may=produce name=a host=any": "acls --add --allow-principal User:ann --topic a --producer",
    "delete-group group=g": "consumer-groups --delete --group g",
    "add-user 'user=ann ' mechanism=SCRAM-SHA-256": "configs --alter --user ann "
    "--add-config SCRAM-SHA-256=[password=@./secret.txt]",
    "add-quota 'user=ann ' setting=request_percentage value=5": "configs --alter --user ann "
    "--add-config request_percentage=5",
    "quota 'user=ann ' setting=request_percentage reset=yes": "configs --alter --user ann  "
    "--delete-config request_percentage",
    "set-password user=ann mechanism=SCRAM-SHA-256 password=sesame": "configs --alter --user ann "
    "--add-config SCRAM-SHA-256=[password=@./secret.txt]",
    "delete-password user=ann mechanism=SCRAM-SHA-256": "configs --alter --user ann --delete-config SCRAM-SHA-256",
    "add-user user=User:ann mechanism=SCRAM-SHA-256": "configs --alter --user ann "
    "--add-config SCRAM-SHA-256=[password=@./secret.txt]",
    "add-quota user=User:ann setting=request_percentage value=50%": "configs --alter --user ann "
    "--add-config request_percentage=50",
    "add-acl principal=ann may=produce name=a prefixed=yes": "acls --add --allow-principal User:ann --topic a "
    "--producer --resource-pattern-type prefixed",
    "remove-acl principal=User:* may=DENY kind=CLUSTER operations=ALTER_CONFIGS host=*": "acls --remove "
    "--deny-principal User:* --operation AlterConfigs --cluster",
    "quota user=(default) client=c setting=producer_byte_rate value=1MB": "configs --alter --user-defaults --client c "
    "--add-config producer_byte_rate=1000000",
    "create-token owner=ann": "delegation-tokens --create --max-life-time-period=-1 --owner-principal User:ann",
    "renew-token token=t period=1h": "delegation-tokens --renew --token-id t --renew-time-period 3600000",
    "expire-token token=t": "delegation-tokens --expire --token-id t --expiry-time-period=-1",
    "drain 'brokers=3, 4' throttle=5MB": "reassign drain 3 4 --execute --watch --throttle 5MB",
    "balance leaders=yes": "reassign balance --leaders-only --execute --watch",
    "set-replicas topic=a.b replicas=2": r"reassign set-rf 2 --topic a\.b --execute --watch",
    "stop-moves": "reassign stop",
    "feature feature=a level=0 current=1": "features downgrade --feature a=0",
    "undo journal=reassign-partitions entry=20260131-120000": "reassign rollback --watch 20260131-120000",
}


def fields_of(example: str) -> dict[str, str]:
    form, *pairs = shlex.split(example)
    return {"form": form, **dict(pair.split("=", 1) for pair in pairs)}
