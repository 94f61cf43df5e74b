"""A classic group stays consistent in any order of joins, syncs, leaves, commits, crashes, pauses and failovers."""

from hypothesis import given, settings
from hypothesis import strategies as st

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.groups.classic.classic_group import ClassicGroup, ClassicGroupState
from kcli_server.groups.group_configs import GroupConfig
from tests.support.thorough import tries
from tests.unit.server.groups.classic_group_simulation import ClassicGroupSimulation

NAMES = ("a", "b", "c")
EVENTS = st.lists(
    st.one_of(
        st.tuples(
            st.sampled_from(["join", "sync", "leave", "beat", "die", "commit", "static"]), st.sampled_from(NAMES)
        ),
        st.tuples(st.just("pass"), st.sampled_from([1, 500, 3_000, 11_000, 61_000])),
        st.tuples(st.sampled_from(["restart", "refuse"]), st.just("")),
    ),
    max_size=60,
)


class ClassicClients:
    """Three clients of one group, with the member id and generation that each of them knows."""

    def __init__(self) -> None:
        self.sim = ClassicGroupSimulation(GroupConfig(initial_rebalance_delay_ms=500))
        self.ids = dict.fromkeys(NAMES, "")
        self.generations = dict.fromkeys(NAMES, -1)
        self.instances: dict[str, str | None] = dict.fromkeys(NAMES)
        self.owners: dict[int, set[str]] = {}
        self.acknowledged = -1
        self.offset = 0

    def act(self, event: str, client: str | int) -> None:
        if event == "pass":
            self.sim.advance_ms(int(client))
        elif event == "restart":
            self.sim.restart()
        elif event == "refuse":
            self.sim.append_error = Rejected(ErrorCode.COORDINATOR_NOT_AVAILABLE)
        else:
            try:
                getattr(self, event)(str(client))
            except Rejected as e:
                if e.code is ErrorCode.UNKNOWN_MEMBER_ID:
                    self.ids[str(client)] = ""
        self.read_responses()

    def join(self, name: str) -> None:
        response = self.sim.join(name, self.ids[name], instance=self.instances[name])
        if response is not None:
            self.on_joined(name, response)

    def on_joined(self, name: str, response: object) -> None:
        code = getattr(response, "error_code", None)
        if code in (ErrorCode.NONE, ErrorCode.MEMBER_ID_REQUIRED):
            self.ids[name] = response.member_id  # type: ignore[attr-defined]
            self.generations[name] = response.generation_id  # type: ignore[attr-defined]
        elif code is not None:
            self.ids[name] = ""

    def static(self, name: str) -> None:
        self.instances[name], self.ids[name] = f"i-{name}", ""

    def sync(self, name: str) -> None:
        assignments = {member: f"{name}-{member}".encode() for member in self.ids.values() if member}
        response = self.sim.sync(
            f"{name} syncs", self.ids[name], self.generations[name], assignments, group_instance_id=self.instances[name]
        )
        if response is not None:
            self.on_assigned(self.generations[name], response)

    def on_assigned(self, generation: int, response: object) -> None:
        """Record which group leader made the assignment: each generation must have only one leader."""
        assignment = getattr(response, "assignment", b"")
        if assignment:
            self.owners.setdefault(generation, set()).add(assignment.split(b"-")[0].decode())

    def leave(self, name: str) -> None:
        self.sim.leave((self.ids[name], self.instances[name]))
        self.ids[name] = ""

    def die(self, name: str) -> None:
        self.ids[name], self.generations[name] = "", -1

    def beat(self, name: str) -> None:
        self.sim.heartbeat(self.ids[name], self.generations[name], self.instances[name])

    def commit(self, name: str) -> None:
        self.offset += 1
        try:
            code = self.sim.commit(self.offset, self.ids[name], self.generations[name], instance=self.instances[name])
        except Rejected:
            return
        if code is ErrorCode.NONE:
            self.acknowledged = self.offset

    def read_responses(self) -> None:
        for name in NAMES:
            if name in self.sim.tokens and (response := self.sim.responses.pop(self.sim.tokens[name], None)):
                self.on_joined(name, response)
            waiting = f"{name} syncs"
            if waiting in self.sim.tokens and (response := self.sim.responses.pop(self.sim.tokens[waiting], None)):
                self.on_assigned(self.generations[name], response)

    def check(self) -> None:
        assert self.sim.fetch_offset() == self.acknowledged, "the last acknowledged offset is the committed one"
        assert all(len(leaders) == 1 for leaders in self.owners.values()), self.owners
        group = self.sim.shard.groups.get("g")
        if group is None:
            return
        assert isinstance(group, ClassicGroup)
        assert (group.state is ClassicGroupState.EMPTY) <= (not group.members)
        assert group.leader is None or not group.members or group.leader in group.members
        assert set(group.static_members.values()) <= set(group.members)
        assert all(group.members[id_].instance_id == name for name, id_ in group.static_members.items())
        assert group.pending_sync_members <= set(group.members)
        assert group.pending_member_ids.isdisjoint(group.members)
        for member in group.members.values():
            held = member.join_token or member.sync_token or ("session", "g", member.member_id) in self.sim.timers
            assert held, f"nothing would ever end {member}"
        if group.state in (ClassicGroupState.PREPARING, ClassicGroupState.COMPLETING) and group.members:
            timers = {key[0] for key in self.sim.timers if isinstance(key, tuple)}
            assert timers & {"join", "sync", "session"}, "nothing would ever end this rebalance"


@settings(max_examples=tries(30, thorough=150), deadline=None)
@given(EVENTS)
def test_a_group_is_consistent_after_any_sequence_of_events(events: list[tuple[str, str | int]]) -> None:
    clients = ClassicClients()
    for event, client in events:
        clients.act(event, client)
        clients.check()


@settings(max_examples=40, deadline=None)
@given(EVENTS)
def test_healthy_members_eventually_form_a_stable_group(events: list[tuple[str, str | int]]) -> None:
    """After any sequence of events, clients that follow the protocol eventually form a stable group."""
    clients = ClassicClients()
    for event, client in events:
        clients.act(event, client)
    clients.sim.append_error = None
    for _ in range(400):
        group = clients.sim.shard.groups.get("g")
        if (
            isinstance(group, ClassicGroup)
            and group.state is ClassicGroupState.STABLE
            and set(group.members) == set(clients.ids.values())
        ):
            return
        for name in NAMES:
            step(clients, name)
        clients.sim.advance_ms(500)
    raise AssertionError(f"not shared: {clients.ids}, {clients.generations}")


def step(clients: ClassicClients, name: str) -> None:
    """Perform the next action of a client: wait, join, or sync and send a heartbeat."""
    sim = clients.sim
    waiting = [sim.tokens[key] for key in (name, f"{name} syncs") if key in sim.tokens]
    group = sim.shard.groups.get("g")
    if isinstance(group, ClassicGroup) and any(
        m.join_token in waiting or m.sync_token in waiting for m in group.members.values()
    ):
        return
    if clients.generations[name] < 0:
        clients.act("join", name)
        return
    code = sim.heartbeat(clients.ids[name], clients.generations[name], clients.instances[name])
    if code is ErrorCode.NONE:
        clients.act("sync", name)
    else:
        if code in (ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.FENCED_INSTANCE_ID):
            clients.ids[name] = ""
        clients.generations[name] = -1
