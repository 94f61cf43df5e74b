"""Who can read a local node's server.properties."""

import os

import pytest

from kcli.cluster.local_cluster import LocalCluster
from tests.support.machines.systems import linux_only

pytestmark = linux_only("it needs the permissions of Unix")

SECRETS = [
    {"ssl.key.password": "pencil"},
    {"listener.name.clients.plain.sasl.jaas.config": "PlainLoginModule required user_ann=pencil;"},
    {"delegation.token.secret.key": "pencil"},
    {"own.identity": "-----BEGIN PRIVATE KEY-----"},
]


def mode(path: str) -> int:
    return os.stat(path).st_mode & 0o777


@pytest.mark.parametrize("secret", SECRETS, ids=lambda secret: next(iter(secret)))
def test_a_file_with_a_secret_is_readable_only_by_its_owner(tmp_path, secret) -> None:
    created, changed = map(LocalCluster(str(tmp_path)).directory, (0, 1))
    created.write_configs(secret)
    changed.write_configs({"node.id": "1"})
    os.chmod(changed.configs, 0o644)
    changed.change_configs({"num.partitions": "2"})
    assert mode(changed.configs) == 0o644
    changed.change_configs(secret)
    assert (mode(created.configs), mode(changed.configs)) == (0o600, 0o600)
