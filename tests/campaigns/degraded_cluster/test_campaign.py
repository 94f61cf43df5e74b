"""`make smoke` runs each line as the super user, and a few with another account; `make thorough` runs everything."""

import subprocess
import sys
from uuid import UUID

import pytest

from kcli import cli
from kcli_protocol import api
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic
from tests.campaigns.degraded_cluster import lines
from tests.campaigns.degraded_cluster.request_fields import field_uses, harmful_losses
from tests.campaigns.interrupted_changes.scenarios import WITHOUT_SCENARIO
from tests.support import ROOT
from tests.support.project.jobs import all_jobs, changing_jobs, jobs_of
from tests.support.thorough import IS_THOROUGH

WITHOUT_LINE = {
    # These work on files, processes and machines.
    *("completion", "context", "dump-log", "hosts", "jmx", "log", "metadata-shell", "server-start", "server-stop"),
    *("storage", "tools"),
    # What these print depends on the time that they run for.
    *("perf", "producer-perf-test", "consumer-perf-test", "share-consumer-perf-test", "e2e-latency"),
    *("verifiable-producer", "verifiable-consumer", "verifiable-share-consumer", "console-share-consumer"),
}
JOBS_WITHOUT_LINE = {
    # These send no request.
    *("consumer-groups validate-regex", "features version-mapping", "features feature-dependencies"),
    *("manifest check", "manifest import"),
    *(f"{tool} history" for tool in ("topics", "configs", "acls", "features", "manifest", "reassign-partitions")),
    *(f"{tool}-groups history" for tool in ("consumer", "share")),
    # These control the nodes of a local cluster.
    *(f"cluster {name}" for name in ("up", "down", "run", "status", "logs", "start", "stop", "rolling-restart")),
    *(f"cluster {name}" for name in ("kill", "pause", "resume", "partition", "heal", "fault", "requests", "wait")),
    *(f"cluster {name}" for name in ("leader", "coordinator", "pull", "add", "remove", "user")),
    *(f"cluster {name}" for name in ("compact", "reset", "wipe")),
}


def jobs_in(chosen):
    return jobs_of(line.text for line in chosen)


def test_every_command_and_action_that_changes_a_cluster_has_a_case_in_the_permission_tests():
    assert changing_jobs() - WITHOUT_SCENARIO - jobs_in(lines.CHANGES) == set()


def test_every_job_that_changes_a_cluster_declares_it():
    """An action has `changes=True`, and any other command has --dry-run. The campaign fails if a view changes it."""
    assert jobs_in(lines.CHANGES) - changing_jobs() == set()


def test_every_action_and_subcommand_has_a_line():
    jobs = {job for job in all_jobs() if job.split()[0] not in WITHOUT_LINE}
    assert jobs - jobs_in(lines.VIEWS + lines.CHANGES) == JOBS_WITHOUT_LINE


def test_every_tool_that_reads_a_cluster_has_a_case_in_the_permission_tests():
    tools = {name.split()[0] for name in jobs_in(lines.VIEWS + lines.CHANGES)}
    assert cli.COMMANDS.keys() - cli.ALIASES.keys() - tools == WITHOUT_LINE


@pytest.mark.timeout(3600 if IS_THOROUGH else 900)
@pytest.mark.long
@pytest.mark.campaign
def test_commands_print_nothing_false_whatever_permission_is_missing():
    """The campaign runs in a separate process, which replaces the clock and forks for every run."""
    command = [
        sys.executable,
        "-m",
        "tests.campaigns.degraded_cluster",
        *([] if IS_THOROUGH else ["--sample", "--jobs", "1"]),
    ]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 0, f"{' '.join(command)}\n{result.stdout}{result.stderr}"


@pytest.mark.timeout(600)
@pytest.mark.long
def test_each_caller_gets_the_prompts_that_the_manual_lists():
    command = [sys.executable, "-m", "tests.campaigns.degraded_cluster.prompt_table"]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.timeout(3600 if IS_THOROUGH else 600)
@pytest.mark.long
@pytest.mark.campaign
def test_no_request_silently_loses_a_field_on_an_older_release():
    command = [sys.executable, "-m", "tests.campaigns.degraded_cluster.older_versions"]
    command += [] if IS_THOROUGH else ["--sample"]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize(
    ("version", "topic", "losses"),
    [
        (10, MetadataRequestTopic(topic_id=UUID(int=7)), []),
        (9, MetadataRequestTopic(name="orders"), []),
        (9, MetadataRequestTopic(topic_id=UUID(int=7)), ["MetadataRequestTopic.topic_id"]),
    ],
)
def test_a_field_is_lost_if_it_has_a_value_and_the_version_lacks_it(version, topic, losses):
    request = MetadataRequest([MetadataRequestTopic(name="first"), topic])
    assert harmful_losses(field_uses(request, api.request_struct(ApiKey.METADATA, version))) == losses
