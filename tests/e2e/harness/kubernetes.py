"""A real API server with the controllers that make pods. Nothing runs them."""

import base64
import secrets
from pathlib import Path
from typing import Any

from harness.outside_buckets import conda_program
from harness.programs import ROOT, Sandbox
from harness.trees import write
from harness.waiting import eventually

HOST, PORT, NAMESPACE = "127.0.0.1", 6443, "files"


class Kubernetes:
    """Needs a private network. Its namespace admits only pods that keep the `restricted` standard."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.directory, token = sandbox.directory / "kubernetes", secrets.token_hex()
        self.authority, key = self.directory / "apiserver.crt", self.directory / "accounts.key"
        tokens = write(self.directory / "tokens.csv", f"{token},admin,1,system:masters\n")
        sandbox.run("openssl", "genrsa", "-out", key, 2048)
        servers = conda_program(sandbox, "kube-apiserver", "kubernetes-server", "1.34").parent
        sandbox.program(conda_program(sandbox, "etcd", "etcd", "3.4")).spawn("--data-dir", self.directory / "etcd")
        sandbox.program(servers / "kube-apiserver").spawn(
            "--etcd-servers=http://127.0.0.1:2379",
            f"--cert-dir={self.directory}",
            f"--bind-address={HOST}",
            f"--advertise-address={HOST}",
            "--endpoint-reconciler-type=none",
            "--authorization-mode=RBAC",
            f"--service-account-key-file={key}",
            f"--service-account-signing-key-file={key}",
            "--service-account-issuer=https://localhost",
            f"--token-auth-file={tokens}",
            "--service-cluster-ip-range=10.96.0.0/24",
        )
        config = self.directory / "config"
        kubectl = sandbox.program(conda_program(sandbox, "kubectl", "kubernetes-client", "1.34"))
        self.kubectl = kubectl.with_env(KUBECONFIG=config)
        self.helm = sandbox.program(conda_program(sandbox, "helm", "kubernetes-helm", "4")).with_env(KUBECONFIG=config)
        server = (f"--server=https://{HOST}:{PORT}", f"--certificate-authority={self.authority}")
        self.kubectl("config", "set-cluster", "own", *server)
        self.kubectl("config", "set-credentials", "admin", f"--token={token}")
        self.kubectl("config", "set-context", "own", "--cluster=own", "--user=admin", f"--namespace={NAMESPACE}")
        self.kubectl("config", "use-context", "own")
        eventually(lambda: self.kubectl("get", "--raw", "/readyz"))
        controllers = (
            "--leader-elect=false",
            "--secure-port=0",
            "--controllers=statefulset,serviceaccount,garbagecollector",
        )
        sandbox.program(servers / "kube-controller-manager").spawn(f"--kubeconfig={config}", *controllers)
        self.kubectl("create", "namespace", NAMESPACE)
        self.kubectl("label", "namespace", NAMESPACE, "pod-security.kubernetes.io/enforce=restricted")

    def install(self, release: str, *settings: str) -> str:
        """Installs or upgrades the chart, and returns its notes."""
        values = [f"--set={setting}" for setting in settings]
        return self.helm("upgrade", "--install", release, ROOT / "deploy/helm/cloudsync", *values).text

    def get(self, kind: str, name: str) -> Any:
        return self.kubectl("get", kind, name, "-o", "json").json()

    def secret(self, name: str) -> dict[str, str]:
        return {
            key: base64.b64decode(value).decode() for key, value in self.get("secret", name).get("data", {}).items()
        }

    def project(self, pod: Any, volume: str, directory: Path) -> None:
        """Brings a projected volume up to date, as the kubelet does."""
        [sources] = [each["projected"]["sources"] for each in pod["spec"]["volumes"] if each["name"] == volume]
        for [(kind, source)] in (source.items() for source in sources):
            data = self.secret(source["name"]) if kind == "secret" else self.get(kind, source["name"])["data"]
            for item in source.get("items", [{"key": key, "path": key} for key in data]):
                if item["key"] in data:
                    write(directory / ".new", data[item["key"]]).rename(directory / item["path"])

    def account_of(self, pod: Any) -> Path:
        """The files with which a pod calls the API."""
        directory = self.directory / str(pod["metadata"]["name"])
        write(directory / "token", self.kubectl("create", "token", pod["spec"]["serviceAccountName"]).text.strip())
        write(directory / "ca.crt", self.authority.read_bytes())
        write(directory / "namespace", NAMESPACE)
        return directory
