"""More brokers than file descriptors."""

import subprocess
import sys

import pytest

from kcli_protocol.messages.describe_log_dirs import DescribeLogDirsResponse, DescribeLogDirsResult
from kcli_protocol.messages.metadata import MetadataResponse, MetadataResponseBroker
from tests.support.fake_brokers.scripted import ScriptedBroker

BROKERS = 300
# As in doctor and the monitor.
SEVERAL_CLIENTS = f"""
import sys
from concurrent.futures import ThreadPoolExecutor
from kcli.client.admin import connect
from kcli.client.connection import target

clients = [connect(target.connection(sys.argv[1], None)) for _ in range(5)]
print(*ThreadPoolExecutor(5).map(lambda admin: admin.describe_log_dirs(range({BROKERS})), clients))
"""


@pytest.mark.parametrize(
    ("arguments", "clients"),
    [
        pytest.param(["-m", "kcli", "log-dirs", "--describe", "-b"], 1, id="log-dirs"),
        pytest.param(["-c", SEVERAL_CLIENTS], 5, id="several clients", marks=pytest.mark.long),
    ],
)
def test_300_brokers_need_no_more_than_256_descriptors(arguments, clients):
    def metadata(request):
        return MetadataResponse(brokers=[MetadataResponseBroker(node, *broker.address) for node in range(BROKERS)])

    log_dirs = DescribeLogDirsResponse(results=[DescribeLogDirsResult(0, "/data")])
    with ScriptedBroker({"Metadata": metadata, "DescribeLogDirs": log_dirs}) as broker:
        command = [
            "sh",
            "-c",
            'ulimit -n 256; exec "$@"',
            "sh",
            sys.executable,
            *arguments,
            "{}:{}".format(*broker.address),
        ]
        result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (result.returncode, result.stderr, result.stdout.count("/data")) == (0, "", clients * BROKERS)
