"""How long a cluster can take to fence a broker that has crashed, judging by the configs of its other brokers."""

from collections.abc import Iterable, Mapping

from kcli.client.model import ConfigEntry

ROLES = "process.roles"
KRAFT_SESSION = "broker.session.timeout.ms"
ZOOKEEPER_SESSION = "zookeeper.session.timeout.ms"
FETCH_TIMEOUT = "controller.quorum.fetch.timeout.ms"
ELECTION_TIMEOUT = "controller.quorum.election.timeout.ms"
DEFAULTS_MS = {KRAFT_SESSION: 9_000, ZOOKEEPER_SESSION: 18_000, FETCH_TIMEOUT: 2_000, ELECTION_TIMEOUT: 1_000}
CONFIGS = (ROLES, *DEFAULTS_MS)
# A controller looks for expired sessions this often in each session timeout.
CHECKS_PER_SESSION = 8
# An election can take twice its timeout, and is repeated after a split vote.
ELECTION_TIMEOUTS = 3


def longest_ms(configs_by_broker: Iterable[Iterable[ConfigEntry]]) -> int:
    """Return the time of a controller election and a session, since a new controller begins all sessions again."""
    reported = [{config.name: config.value or "" for config in configs} for configs in configs_by_broker]
    controllers = [configs for configs in reported if "controller" in configs.get(ROLES, "")]
    return max(map(_fencing_ms, controllers or reported or [{}]))


def _fencing_ms(configs: Mapping[str, str]) -> int:
    roles = configs.get(ROLES, "")
    times_ms = DEFAULTS_MS | {name: int(configs[name]) for name in DEFAULTS_MS if configs.get(name, "").isdecimal()}
    if roles and "controller" not in roles:  # only the controllers' configs count, and they may have the defaults
        times_ms = {name: max(time_ms, DEFAULTS_MS[name]) for name, time_ms in times_ms.items()}
    session_ms = times_ms[KRAFT_SESSION] if roles else max(times_ms[KRAFT_SESSION], times_ms[ZOOKEEPER_SESSION])
    election_ms = times_ms[FETCH_TIMEOUT] + ELECTION_TIMEOUTS * times_ms[ELECTION_TIMEOUT]
    return election_ms + session_ms + session_ms // CHECKS_PER_SESSION
