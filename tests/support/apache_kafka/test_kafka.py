"""The cache of Apache Kafka's jars, which the workers of pytest share."""

import os
import shlex
import subprocess
import sys

import pytest

from tests.support import ROOT
from tests.support.apache_kafka import kafka
from tests.support.machines.systems import need_program

COUNT_JARS = "from tests.support.apache_kafka import kafka; print(len(list(kafka.libs().glob('*.jar'))))"


@pytest.mark.long
def test_two_processes_that_need_the_jars_at_once_fetch_them_once(tmp_path):
    maven = tmp_path / "mvn"
    maven.write_text(f'#!/bin/sh\necho run >> "$0.log"\nexec {shlex.quote(need_program("mvn"))} "$@"\n')
    maven.chmod(0o755)
    try:
        jar_count = len(list(kafka.libs().glob("*.jar")))
    except kafka.Unavailable as error:
        pytest.skip(str(error))
    variables = os.environ | {"XDG_CACHE_HOME": str(tmp_path), "PATH": f"{tmp_path}{os.pathsep}{os.environ['PATH']}"}

    command = [sys.executable, "-c", COUNT_JARS]
    processes = [subprocess.Popen(command, cwd=ROOT, env=variables, stdout=subprocess.PIPE) for _ in range(2)]

    assert [process.communicate()[0] for process in processes] == [b"%d\n" % jar_count] * 2
    assert (tmp_path / "mvn.log").read_text() == "run\n"
