"""The states on simulated nodes. Each visit of a state is a fork of the prepared simulation, so all start alike."""

import errno

from tests.campaigns.cluster_states import readers, states
from tests.campaigns.cluster_states.states import OTHER, OWN
from tests.campaigns.interrupted_changes.cluster import Cluster, Layout
from tests.campaigns.interrupted_changes.runs import in_fork
from tests.campaigns.interrupted_changes.site import CLUSTER_IDS, Observer, Site

MAX_WAIT_S = 120
MOVE_REQUESTS = ("AlterPartitionReassignments", "AlterReplicaLogDirs")


class TwoDiskCluster(Cluster):
    def disks(self):
        return [str(self.properties_file(2).parent / "node2" / name) for name in ("disk1", "disk2")]

    def config(self, node):
        configs = dict(states.BROKER_CONFIGS)
        if node.id == 2:
            metadata = self.properties_file(2).parent / "node2" / "metadata"
            configs |= {"log.dirs": ",".join(self.disks()), "metadata.log.dir": metadata}
        return super().config(node) + "".join(f"{name}={value}\n" for name, value in configs.items())


class FirstMove(Observer):
    """Calls `meanwhile` when a command has begun a move, and then kills that command."""

    def __init__(self, site, meanwhile):
        self._site = site
        self._meanwhile = meanwhile
        self.has_moved = False

    def on_request(self, request, forward):
        if request.name not in MOVE_REQUESTS or self.has_moved:
            return forward()
        self.has_moved = True
        self._site.pass_time(1)  # a simulated disk would finish the copy before its broker has applied the throttle
        response = forward()
        self._meanwhile()
        self._site.kill()
        return response


class SimulatedStage(readers.Stage):
    has_virtual_time = True

    def __init__(self, directory):
        super().__init__(directory)
        self._site = Site(Layout(brokers=3), directory, TwoDiskCluster, CLUSTER_IDS[:1])
        self._cluster = self._site.cluster
        self._homes = directory / "homes"
        for machine in (OWN, OTHER):
            self.require(f"context set prod -b {self._site.address}", "context use prod", machine=machine)
        self.create_topics()

    def afresh(self, work, *arguments):
        def work_in(homes):
            self._homes = homes
            for name, text in states.FILES.items():
                self.write(name, text)
            return work(self, *arguments)

        return in_fork(self._homes, work_in)

    def run(self, line, machine, *, is_typed=False):
        self._site.pass_time(0.2)  # until all nodes have the same metadata
        return self._site.run(line, self._homes / machine, is_typed=is_typed)

    def pause_job(self, line, meanwhile):
        observer = FirstMove(self._site, meanwhile)
        result = self._site.run(line, self._homes / OWN, observer)
        assert observer.has_moved, result.output

    def until(self, condition, description):
        for _ in range(MAX_WAIT_S):
            if condition():
                return
            self._site.pass_time(1)
        raise TimeoutError(description)

    def stop_broker(self, broker):
        self._site.wait(self._cluster.stop(broker))
        self.wait_for_broker(broker, is_alive=False)

    def start_broker(self, broker):
        async def start():
            self._cluster.launch(broker)
            await self._cluster.ready(broker)

        self._site.wait(start())

    def remove_replicas(self, broker, topic):
        disk = self._cluster.nodes[broker].disk
        for path in self._cluster.disks():
            for name in disk.list(path):
                if name.startswith(f"{topic}-"):
                    disk.remove_tree(f"{path}/{name}")

    def fail_disk(self, path):
        self._cluster.nodes[2].disk.fail(errno.EIO, pattern=f"{path}/*")
        self.wait_for_failed_disk()

    def repair_disk(self):
        self.stop_broker(2)
        self._cluster.nodes[2].disk.heal()
        self.start_broker(2)

    def silence_broker(self, broker):
        self._site.unplugged.add(broker)

    def end_silence(self, broker):
        self._site.unplugged.remove(broker)
