"""A Kubernetes cluster without containers, on the loopback. A pod's ports lead to processes of this machine.

etcd, kube-apiserver with RBAC, and kubectl are real. `kubelet/` stands in for the kubelet and the container runtime.
"""

import json
import secrets
import subprocess
from collections.abc import Mapping
from contextlib import ExitStack
from itertools import count
from pathlib import Path
from typing import Self

from kcli.cluster import certificate_authority
from tests.kubernetes.programs import BIN, KUBELET
from tests.support.waiting import SLOW_STEP_S, free_port, until

HOST = "127.0.0.1"
START_S = 300
# Each user has a context of the same name. `nobody` is the current one, so that any use of that fails.
USERS = ("admin", "dev", "viewer", "nobody")
PLUGIN_CONTEXT = "arn:aws:eks:eu-west-1:1:cluster/shop"  # `dev`, with a login plugin
# It counts its calls, and first runs the commands in $KUBE_LOGIN.
PLUGIN = """#!/bin/sh
echo >> "$0.calls"
eval "$KUBE_LOGIN"
echo '{"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": {"token": "TOKEN"}}'
"""


def resource(kind: str, name: str, api_version: str = "v1", **fields: object) -> dict[str, object]:
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **fields}


class ControlPlane:
    """As a context manager, it starts its processes on entry, and kills them on exit. Call `wait_ready` first."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.kubeconfig = directory / "kubeconfig"
        self.plugin_calls = directory / "plugin.calls"
        self._keystore = directory / "server.pem"
        self._api_port = free_port()
        self._kubelet_port = free_port()
        self._pod_numbers = count(1)
        self._processes: dict[str, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> Self:
        self.directory.mkdir()
        self._write_credentials()
        clients, peers = (f"http://{HOST}:{free_port()}" for _ in range(2))
        with ExitStack() as on_error:
            on_error.push(self)
            self._start(
                BIN / "etcd",
                f"--data-dir={self.directory}/etcd",
                f"--listen-client-urls={clients}",
                f"--advertise-client-urls={clients}",
                f"--listen-peer-urls={peers}",
            )
            self._start(
                BIN / "kube-apiserver",
                f"--etcd-servers={clients}",
                f"--bind-address={HOST}",
                f"--advertise-address={HOST}",
                f"--secure-port={self._api_port}",
                f"--tls-cert-file={self._keystore}",
                f"--tls-private-key-file={self._keystore}",
                f"--token-auth-file={self.directory}/tokens.csv",
                "--authorization-mode=RBAC",
                f"--service-account-key-file={self._keystore}",
                f"--service-account-signing-key-file={self._keystore}",
                f"--service-account-issuer=https://{HOST}",
                "--service-cluster-ip-range=127.2.0.0/24",
                "--endpoint-reconciler-type=none",
                "--disable-admission-plugins=ServiceAccount",
                "--kubelet-preferred-address-types=InternalIP",
            )
            self._start(KUBELET, f"{HOST}:{self._kubelet_port}", str(self._keystore), f"{self.directory}/pods")
            on_error.pop_all()
        return self

    def __exit__(self, *exception: object) -> None:
        for process in self._processes.values():
            process.kill()
            process.wait()

    def wait_ready(self) -> None:
        def is_ready() -> bool:
            for name, process in self._processes.items():
                assert process.poll() is None, (self.directory / f"{name}.log").read_text()[-4000:]
            return self._run("default", "get", "--raw=/readyz").returncode == 0

        until(is_ready, START_S, "kube-apiserver", 5 * SLOW_STEP_S)
        endpoints = {"kubeletEndpoint": {"Port": self._kubelet_port}}
        status = {"addresses": [{"type": "InternalIP", "address": HOST}], "daemonEndpoints": endpoints}
        self.create("default", resource("Node", "node", status=status))

    def wait_allowed(self, user: str, namespace: str, *action: str) -> None:
        """A new RoleBinding takes effect after a delay."""
        question = "auth", "can-i", f"--as={user}", *action
        until(lambda: self._run(namespace, *question).returncode == 0, START_S, f"the Role of {user}", SLOW_STEP_S)

    def create(self, namespace: str, *resources: Mapping[str, object]) -> None:
        self.kubectl(namespace, "create", "-f", "-", stdin=json.dumps(resource("List", "", items=resources)))

    def start_pod(self, namespace: str, name: str, labels: Mapping[str, str], ports: Mapping[int, int]) -> str:
        """Create a running pod, and return its new IP, at which nothing listens. `ports` lead to local ports."""
        ip = f"127.1.0.{next(self._pod_numbers)}"
        sandbox = self.directory / "pods" / namespace / name
        sandbox.parent.mkdir(parents=True, exist_ok=True)
        sandbox.write_text(json.dumps({"ip": ip, "ports": ports}))
        spec = {"nodeName": "node", "containers": [{"name": "main", "image": "none"}]}
        self.create(namespace, resource("Pod", name, metadata={"name": name, "labels": labels}, spec=spec))
        status = {"phase": "Running", "podIP": ip, "conditions": [{"type": "Ready", "status": "True"}]}
        self.kubectl(namespace, "patch", "pod", name, "--subresource=status", "-p", json.dumps({"status": status}))
        return ip

    def delete_pod(self, namespace: str, name: str) -> None:
        (self.directory / "pods" / namespace / name).unlink()
        self.kubectl(namespace, "delete", "pod", name, "--force")

    def kubectl(self, namespace: str, *arguments: str, stdin: str = "") -> None:
        result = self._run(namespace, *arguments, stdin=stdin)
        assert result.returncode == 0, result.stderr

    def _run(self, namespace: str, *arguments: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
        command = [BIN / "kubectl", "--context=admin", f"--namespace={namespace}", *arguments]
        variables = {"KUBECONFIG": str(self.kubeconfig), "HOME": str(self.directory)}
        return subprocess.run(command, input=stdin, env=variables, capture_output=True, text=True, check=False)

    def _start(self, program: Path, *arguments: str) -> None:
        with (self.directory / f"{program.name}.log").open("wb") as log:
            self._processes[program.name] = subprocess.Popen(
                [program, *arguments], stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )

    def _write_credentials(self) -> None:
        authority = certificate_authority.create("kubernetes")
        self._keystore.write_text(certificate_authority.issue(authority, "kubernetes", [HOST]))
        (self.directory / "ca.crt").write_text(authority.certificate)
        tokens = {user: secrets.token_hex(16) for user in USERS}
        groups = dict.fromkeys(USERS, "people") | {"admin": "system:masters"}
        lines = [f"{token},{user},{user},{groups[user]}\n" for user, token in tokens.items()]
        (self.directory / "tokens.csv").write_text("".join(lines))
        plugin = self.directory / "plugin"
        plugin.write_text(PLUGIN.replace("TOKEN", tokens["dev"]))
        plugin.chmod(0o700)
        login = {"apiVersion": "client.authentication.k8s.io/v1", "command": str(plugin)}
        users: dict[str, object] = {user: {"token": token} for user, token in tokens.items()}
        users[PLUGIN_CONTEXT] = {"exec": {**login, "interactiveMode": "IfAvailable"}}
        cluster = {"server": f"https://{HOST}:{self._api_port}", "certificate-authority": "ca.crt"}
        kubeconfig = {
            "current-context": "nobody",
            "clusters": [{"name": "local", "cluster": cluster}],
            "users": [{"name": name, "user": user} for name, user in users.items()],
            "contexts": [{"name": name, "context": {"cluster": "local", "user": name}} for name in users],
        }
        self.kubeconfig.write_text(json.dumps({"apiVersion": "v1", "kind": "Config", **kubeconfig}))
