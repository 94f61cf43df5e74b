"""Writes and counts records from one of the hosts."""

from tests.support.machines.hosts import Host

RECORDS = 3_000


def write(admin: Host, bootstrap: str, topic: str) -> None:
    admin.sh(f"seq {RECORDS} | kcli console-producer --bootstrap-server {bootstrap} --topic {topic}")


def count(admin: Host, bootstrap: str, topic: str) -> int:
    line = f"kcli console-consumer --bootstrap-server {bootstrap} --topic {topic} --from-beginning --until latest"
    return len(admin.sh(line).splitlines())
