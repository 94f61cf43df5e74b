"""What has limited the rate, judged by the lowest rate that was missed.

A client cannot see inside a cluster. It blames the cluster only if it has seen that neither this machine nor the
network delayed the requests.
"""

from collections.abc import Sequence

from kcli.perf.max_rate.model import Bottleneck, Cause, Outcome, Step

# Utilization thresholds: of all CPUs for the machine, and of one CPU for a process.
BUSY_MACHINE = 0.9
BUSY_PROCESS = 0.85
IDLE_PROCESS = 0.1
MOSTLY = 0.5
# The share of the records that determines the 99th percentile.
SLOWEST = 0.01
# A quota counts as the cause if it throttled at up to this many times the rate that was missed.
NEARBY = 1.1
SYMPTOMS = {
    Outcome.SLOW: "the brokers answered too slowly",
    Outcome.BEHIND: "the brokers did not keep up with the producers",
    Outcome.LAGGING: "the consumers did not get the records fast enough",
    Outcome.LATE: "the consumers got the records too late",
}
ABOUT_CONSUMERS = (Outcome.LAGGING, Outcome.LATE)


def find_bottleneck(missed: Step, steps: Sequence[Step], *, runs_here: bool, lacks_producers: bool) -> Bottleneck:
    """Diagnose why the benchmark step `missed` failed: a quota, the CPUs, the network or the cluster.

    runs_here        whether the brokers are on this machine
    lacks_producers  whether more producers might have achieved more
    """
    throttled_rates = [step.plan.rate for step in steps if step.outcome is Outcome.THROTTLED]
    if missed.outcome is Outcome.THROTTLED:
        return _bottleneck(Cause.QUOTA, missed.plan.rate, "the brokers throttled this client")
    if nearby := [rate for rate in throttled_rates if missed.plan.rate <= rate <= NEARBY * missed.plan.rate]:
        return _bottleneck(Cause.QUOTA, min(nearby), "the brokers throttled this client")
    depends_on_rate = any(step.is_met for step in steps)
    if missed.outcome is Outcome.BEHIND and not depends_on_rate:
        # The step has given up on responses that are late at any rate.
        missed = missed._replace(outcome=Outcome.SLOW)
    own_cause = _local_cause(missed, runs_here, depends_on_rate=depends_on_rate)
    cause, symptom = own_cause or _other_cause(missed, runs_here, lacks_producers)
    return _bottleneck(cause, missed.plan.rate, symptom)


def _bottleneck(cause: Cause, rate: int, symptom: str) -> Bottleneck:
    return Bottleneck(cause, f"At {rate:,} record{'s' * (rate != 1)}/s, {symptom}.")


def _local_cause(missed: Step, runs_here: bool, *, depends_on_rate: bool) -> tuple[Cause, str] | None:
    """Return (cause, symptom) if the client machine's CPUs or network may explain a failed benchmark step.

    Otherwise return None.
    """
    evidence = missed.measurement.evidence
    is_about_latency = missed.outcome not in ABOUT_CONSUMERS
    p99_ms = missed.measurement.latencies.p99_ms or 0.0
    if evidence.process_busy >= BUSY_PROCESS:
        return Cause.PROCESSORS, f"one kcli process used {evidence.process_busy:.0%} of a CPU core"
    if (evidence.congested or 0) >= MOSTLY:
        return Cause.NETWORK, f"requests waited for the network {evidence.congested:.0%} of the time"
    if is_about_latency and (evidence.round_trip_ms or 0) >= MOSTLY * p99_ms > 0:
        return Cause.NETWORK, f"a round trip to a broker took {evidence.round_trip_ms:.1f} ms of the latency"
    # Other programs may keep the machine busy while the step hardly needs it.
    is_machine_busy = (evidence.machine_busy or 0) >= BUSY_MACHINE and depends_on_rate
    if is_machine_busy and evidence.process_busy >= IDLE_PROCESS:
        shared = "; the brokers run on this machine too" if runs_here else ""
        return Cause.PROCESSORS, f"they were {evidence.machine_busy:.0%} busy{shared}"
    if is_about_latency and evidence.delayed_here >= SLOWEST:
        return (
            Cause.PROCESSORS,
            f"{evidence.delayed_here:.0%} of the records were delayed while a producer waited for CPU",
        )
    if is_machine_busy and runs_here:
        busy = f"this machine's CPUs were {evidence.machine_busy:.0%} busy, but not because of kcli's clients"
        return Cause.UNKNOWN, f"{SYMPTOMS[missed.outcome]}; {busy}"
    return None


def _other_cause(missed: Step, runs_here: bool, lacks_producers: bool) -> tuple[Cause, str]:
    evidence = missed.measurement.evidence
    symptom = SYMPTOMS[missed.outcome]
    if lacks_producers:
        return Cause.UNKNOWN, f"the limit was missed, but more than --producers {missed.plan.producers} may meet it"
    if runs_here and evidence.machine_busy is None:
        return Cause.UNKNOWN, f"{symptom}; CPU usage is not measured on this system"
    if not runs_here and missed.outcome in ABOUT_CONSUMERS:
        return Cause.UNKNOWN, f"{symptom}, because of the brokers or of the network"
    if not runs_here and (evidence.at_brokers or 0) < MOSTLY:
        return Cause.UNKNOWN, "the responses came too late, because of the brokers or of the network"
    return Cause.CLUSTER, symptom
