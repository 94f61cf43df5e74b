"""Apache Kafka as its own scripts start it: what kafka-run-class.sh, kafka-server-start.sh and the tools' scripts set.

The tests elsewhere start it with less memory and a lazier compiler, for quicker starts; nobody should be compared with
that.
"""

import subprocess
from pathlib import Path

from tests.perf.measures import cpu_s
from tests.support import kafka

JVM = (
    "-server",
    "-XX:+UseG1GC",
    "-XX:MaxGCPauseMillis=20",
    "-XX:InitiatingHeapOccupancyPercent=35",
    "-XX:+ExplicitGCInvokesConcurrent",
    "-Djava.awt.headless=true",
)
BROKER_HEAP, TOOL_HEAP = ("-Xmx1G", "-Xms1G"), ("-Xmx512M",)


class StockKafka(kafka.KafkaBroker):
    def start_command(self) -> list[str]:
        logging = f"-Dlog4j2.configurationFile={kafka.libs().parent}/broker.xml"
        return [*kafka.java("kafka.Kafka", *BROKER_HEAP, *JVM, logging), str(self.config)]


def tool_command(name: str, *args: str) -> list[str]:
    """One of the performance tools."""
    return [*_tool_java(kafka.TOOLS[name]), *args]


class WarmTools:
    """Kafka's tools, one after the other in one JVM. A new JVM spends its first ten seconds compiling them."""

    _END = "The tool has ended."

    def __init__(self) -> None:
        command = [*_tool_java(str(Path(__file__).with_name("RepeatTools.java"))), self._END]
        pipe = subprocess.PIPE
        self._java = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT, text=True)

    def run(self, name: str, *args: str) -> tuple[str, float]:
        """What a tool printed, and the processor seconds that it took. Raises RuntimeError if it fails."""
        start_s, lines = cpu_s(self._java.pid), []
        print(kafka.TOOLS[name], *args, sep="\t", file=self._java.stdin, flush=True)
        for line in self._java.stdout:
            if line.rstrip() == self._END:
                return "".join(lines), cpu_s(self._java.pid) - start_s
            lines.append(line)
        raise RuntimeError(f"{name} {' '.join(args)}: exit {self._java.wait()}\n{''.join(lines)[-2000:]}")

    def close(self) -> None:
        self._java.kill()
        self._java.communicate()


def _tool_java(program: str) -> list[str]:
    return kafka.java(program, *TOOL_HEAP, *JVM, f"-Dlog4j2.configurationFile={kafka.libs().parent}/tools.xml")
