"""A real Kubernetes control plane on the router of a test network, and its clients."""

import http.client
import json
import secrets
import ssl
import subprocess
from pathlib import Path

from tests.testkit.cluster import wait_for
from tests.testkit.containers.container_tools import from_conda, run
from tests.testkit.hosts.network import GATEWAY

NAMESPACE = "shop"
PORT = 6443
CONTROLLERS = ("statefulset,deployment,replicaset,job,endpointslice,garbagecollector,disruption,"
               "serviceaccount,root-ca-cert-publisher,persistentvolume-binder,pvc-protection")


class ApiError(OSError):
    def __init__(self, status, text):
        super().__init__(f"{status}: {text}")
        self.status = status


class ControlPlane:
    def __init__(self, network):
        self.network = network
        self.tools = from_conda("kubernetes")
        self.place = place = Path(network.directory, "control-plane")
        self.token = secrets.token_hex(16)
        self.config = place / "kubeconfig"
        certificate = place / "apiserver.crt"
        place.mkdir()
        (place / "tokens").write_text(f"{self.token},admin,admin,system:masters\n")
        run("openssl", "genrsa", "-out", place / "accounts.key", "2048")
        self.config.touch(0o600)
        self.config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {
                "server": f"https://{GATEWAY}:{PORT}", "certificate-authority": str(certificate)}}],
            "users": [{"name": "admin", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {
                "cluster": "test", "user": "admin", "namespace": NAMESPACE}}]}))
        self.start("etcd", f"--data-dir={place}/etcd")
        self.start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--cert-dir={place}",
                   f"--advertise-address={GATEWAY}", f"--token-auth-file={place}/tokens",
                   "--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/24",
                   "--service-account-issuer=https://kubernetes.default.svc",
                   f"--service-account-key-file={place}/accounts.key",
                   f"--service-account-signing-key-file={place}/accounts.key",
                   "--disable-admission-plugins=TaintNodesByCondition")

        def ready():
            self.tls = ssl.create_default_context(cafile=certificate)
            return self.call("GET", "/readyz")

        wait_for("the API server", ready, 300)  # The controller manager gives it only 10 s.
        shared = f"--kubeconfig={self.config}", "--leader-elect=false", "--secure-port=0"
        self.start("kube-controller-manager", *shared, f"--controllers={CONTROLLERS}",
                   f"--root-ca-file={certificate}", "--pvclaimbinder-sync-period=1s")
        self.start("kube-scheduler", *shared)
        self.call("POST", "/api/v1/namespaces", {"metadata": {
            "name": NAMESPACE, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        wait_for("the controllers", lambda: self.get("serviceaccounts/default"), 120)

    def start(self, program, *arguments):
        log = Path(self.network.directory, f"{program}.log")
        self.network.router.start("sh", "-c", 'exec "$@" 2>"$0"', log, self.tools / program,
                                  *arguments)

    def call(self, method, path, body=None):
        connection = http.client.HTTPSConnection(GATEWAY, PORT, timeout=60, context=self.tls)
        kind = "strategic-merge-patch+json" if method == "PATCH" else "json"
        try:
            with self.network.router.entered():
                connection.request(method, path, body and json.dumps(body), {
                    "Authorization": f"Bearer {self.token}", "Content-Type": f"application/{kind}"})
            response = connection.getresponse()
            text = response.read().decode()
        finally:
            connection.close()
        if response.status >= 300:
            raise ApiError(response.status, text)
        return json.loads(text) if text.startswith("{") else text

    def core(self, method, path, body=None):
        return self.call(method, f"/api/v1/namespaces/{NAMESPACE}/{path}", body)

    def get(self, path):
        return self.core("GET", path)

    def attempt(self, program, *arguments, text="", seconds=900):
        """Runs kubectl or helm. `program` is a name among the tools, or a full path."""
        return subprocess.run(
            [*self.network.router.prefix, self.tools / program, *map(str, arguments)],
            env={"KUBECONFIG": str(self.config), "HOME": str(self.place),
                 "PATH": self.network.router.environment["PATH"]},
            input=text, capture_output=True, text=True, timeout=seconds, check=False)

    def kubectl(self, *arguments, text=""):
        done = self.attempt("kubectl", *arguments, text=text)
        assert done.returncode == 0, f"{arguments}\n{done.stdout}{done.stderr}"
        return done.stdout
