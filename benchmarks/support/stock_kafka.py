"""Apache Kafka as its own scripts start it: what kafka-run-class.sh, kafka-server-start.sh and the tools' scripts set.

Other tests start Kafka with less memory and a limited JIT compiler, for quicker starts, which would be an unfair
baseline for benchmarks.
"""

import os
import subprocess
from pathlib import Path

from benchmarks.support.measures import cpu_s
from tests.support.apache_kafka import kafka

JVM = (
    "-server",
    "-XX:+UseG1GC",
    "-XX:MaxGCPauseMillis=20",
    "-XX:InitiatingHeapOccupancyPercent=35",
    "-XX:+ExplicitGCInvokesConcurrent",
    "-Djava.awt.headless=true",
    # Not from Kafka's scripts: the CPU time of a compiler thread can be read only while the thread exists.
    "-XX:-UseDynamicNumberOfCompilerThreads",
)
BROKER_HEAP, TOOL_HEAP = ("-Xmx1G", "-Xms1G"), ("-Xmx512M",)


class StockKafka(kafka.KafkaBroker):
    def start_command(self) -> list[str]:
        logging = f"-Dlog4j2.configurationFile={kafka.libs().parent}/broker.xml"
        return [*kafka.java("kafka.Kafka", *BROKER_HEAP, *JVM, logging), str(self.config)]


def tool_command(name: str, *args: str) -> list[str]:
    """Return the command line that runs one of Kafka's performance tools with the stock JVM options."""
    return [*_tool_java(kafka.TOOLS[name]), *args]


class JavaProgram:
    """A Java source file of this directory that reads commands: one on each line, with tabs between its words.

    Its first argument is the line that it prints when a command has ended.
    """

    _END = "The command has ended."

    def __init__(self, source: str, *args: str) -> None:
        command = [*_tool_java(str(Path(__file__).with_name(source))), self._END, *args]
        pipe = subprocess.PIPE
        self._java = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT, text=True)
        self.pid = self._java.pid

    def command(self, *words: object) -> str:
        """Run a command, and return what it printed. Raises RuntimeError if it fails."""
        print(*words, sep="\t", file=self._java.stdin, flush=True)
        lines = []
        for line in self._java.stdout:
            if line.rstrip() == self._END:
                return "".join(lines)
            lines.append(line)
        raise RuntimeError(f"{' '.join(map(str, words))}: exit {self._java.wait()}\n{''.join(lines)[-2000:]}")

    def close(self) -> None:
        self._java.kill()
        self._java.communicate()


class WarmTools(JavaProgram):
    """Kafka's tools, one after the other in one JVM. A new JVM spends its first ten seconds compiling them."""

    def __init__(self) -> None:
        super().__init__("RepeatTools.java")

    def run(self, name: str, *args: str, stdin: Path | None = None, stdout: Path | None = None) -> tuple[str, float]:
        """Run a Kafka tool, and return its output and its CPU seconds. Raises RuntimeError if it fails."""
        start_s = cpu_s(self.pid)
        text = self.command(stdin or os.devnull, stdout or "-", kafka.TOOLS[name], *args)
        return text, cpu_s(self.pid) - start_s


def _tool_java(program: str) -> list[str]:
    return kafka.java(program, *TOOL_HEAP, *JVM, f"-Dlog4j2.configurationFile={kafka.libs().parent}/tools.xml")
