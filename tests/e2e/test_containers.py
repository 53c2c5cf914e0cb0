"""The image's entry point and the chart serve the product without a manual step."""

import os
import re
import shutil
import signal

import pytest

from harness import eventually
from harness.containers import administrator, entry_point
from harness.kubernetes import HOST, PORT, Kubernetes
from harness.programs import ROOT
from harness.trees import write
from harness.web_api import Browser, expect, sign_in

pytestmark = [pytest.mark.root, pytest.mark.usefixtures("private_network")]


def sign_in_as_administrator(address, login, password):
    browser = sign_in(Browser(f"http://{address}:7490"), login, password)
    assert browser.query("/accounts")
    return browser


@pytest.mark.release
def test_a_container_by_itself_has_a_first_account(sandbox, work):
    container = entry_point(sandbox, "alone", "127.0.0.1")
    process = container.spawn()
    process.wait_for("Sign in to the web app as me")
    eventually(lambda: not (work / "alone/first-account-due").exists())
    [password] = re.findall(r"with the password (\S+)", process.output)
    expect(sign_in_as_administrator("127.0.0.1", "me", password).put("/note", b"kept" * 100_000), 200)
    wildcard = container.with_env(CLOUDSYNC_NATIVE="0.0.0.0:7400", CLOUDSYNC_ADVERTISE="", ADVERTISE_NAME="127.0.0.1")
    assert "0.0.0.0:7400 is in use, as expected" in wildcard.attempt("doctor").text
    assert process.stop() == 0

    process = container.with_env(FIRST_LOGIN="other").spawn()
    process.wait_for("node is up")
    assert [each["login"] for each in administrator(sandbox, work / "alone").json("user", "list")] == ["me"]


@pytest.mark.release
def test_the_first_password_may_be_given(sandbox, work):
    secret = write(work / "password", "correct horse battery\n")
    process = entry_point(sandbox, "alone", "127.0.0.1").with_env(FIRST_LOGIN="ann", FIRST_PASSWORD_FILE=secret).spawn()
    process.wait_for("Sign in to the web app as ann")
    eventually(lambda: not (work / "alone/first-account-due").exists())
    assert "horse" not in process.output
    sign_in_as_administrator("127.0.0.1", "ann", "correct horse battery")


@pytest.mark.release
def test_the_first_host_founds_no_second_cluster_after_losing_its_volume(sandbox, work):
    write(work / "join/founded", "yes")
    container = entry_point(sandbox, "first", "127.0.0.1").with_env(FIRST_HOST="first", TOKEN_FILE=work / "join/token")
    container.spawn().wait_for("waiting for a join token")
    assert not (work / "first/identity").exists()


@pytest.mark.acceptance
def test_the_chart_installs_joins_and_grows(sandbox, work):
    kubernetes = Kubernetes(sandbox)
    kubernetes.kubectl("create", "secret", "generic", "mail", "--from-literal=password=secret")
    settings = (
        "ingress.host=files.example.org",
        "ingress.s3Host=s3.example.org",
        "ingress.proxies={10.244.0.1}",
        "secretFiles.CLOUDSYNC_MAIL__PASSWORD_FILE.name=mail",
        "secretFiles.CLOUDSYNC_MAIL__PASSWORD_FILE.key=password",
    )
    unnamed = kubernetes.helm("template", "store", ROOT / "deploy/helm/cloudsync", f"--set={settings[0]}")
    assert "nginx.ingress.kubernetes.io/backend-protocol: HTTPS" in unnamed, "a controller that is not named uses TLS"
    (work / "values.yaml").write_text("env: { WHOLE: 2592000, PART: 0.5, WORD: 1e3x }")
    numbers = kubernetes.helm("template", "store", ROOT / "deploy/helm/cloudsync", "--values", work / "values.yaml")
    assert all(f'value: "{value}"' in numbers for value in ("2592000", "0.5", "1e3x")), "values stay as written"
    assert "https://files.example.org" in kubernetes.install("store", *settings)
    rules = kubernetes.get("ingress", "store")["spec"]["rules"]
    backends = {rule["host"]: rule["http"]["paths"][0]["backend"]["service"]["port"]["name"] for rule in rules}
    assert backends == {"files.example.org": "web", "s3.example.org": "s3"}
    assert {"web", "s3"} < {port["name"] for port in kubernetes.get("service", "store")["spec"]["ports"]}

    processes = {}

    def start(number):
        """Runs the pod's entry point with its variables, apart from those that name its mounts."""
        name = f"store-{number}"
        pod = eventually(lambda: kubernetes.get("pod", name))
        assert pod["spec"]["affinity"]["podAntiAffinity"].keys() == {"requiredDuringSchedulingIgnoredDuringExecution"}
        kubernetes.project(pod, "join", work / "join")
        kubernetes.project(pod, "secrets", work / "secrets")
        variables = {each["name"]: each.get("value", name) for each in pod["spec"]["containers"][0]["env"]}
        assert (work / variables.pop("CLOUDSYNC_MAIL__PASSWORD_FILE").lstrip("/")).read_text() == "secret"
        assert variables.pop("CLOUDSYNC_DISKS").count("/disks/") == 3, "two nodes have the five disks that 4+2 needs"
        processes[number] = (
            entry_point(sandbox, name, f"127.0.0.{number + 2}")
            .with_env(
                **variables | {"CLOUDSYNC_ZONE": name},
                TOKEN_FILE=work / "join/token",
                KUBERNETES_ACCOUNT=kubernetes.account_of(pod),
                KUBERNETES_SERVICE_HOST=HOST,
                KUBERNETES_SERVICE_PORT=PORT,
            )
            .spawn()
        )
        return pod

    def is_complete(count):
        kubernetes.project(pod, "join", work / "join")
        nodes = administrator(sandbox, work / "store-0").with_options("-o", "json").attempt("node", "list").json()
        return len(nodes) == count and kubernetes.secret("store-cluster").get("token") == ""

    pod, *_ = [start(number) for number in range(3)]
    eventually(lambda: is_complete(3), longest_pause=2)
    password = kubernetes.secret("store-cluster")["password"]
    assert not (work / "join/password").exists()
    sign_in_as_administrator("127.0.0.4", "me", password)
    account = "--as=system:serviceaccount:files:store"
    assert not kubernetes.kubectl.attempt("auth", "can-i", "get", "secret/mail", account)

    kubernetes.install("store", *settings, "replicas=4")
    assert kubernetes.secret("store-cluster") == {"founded": "yes", "password": password, "token": ""}
    start(3)
    eventually(lambda: is_complete(4), longest_pause=2)

    admin = administrator(sandbox, work / "store-0")
    os.killpg(processes[3].pid, signal.SIGKILL)
    shutil.rmtree(work / "store-3")
    start(3)
    eventually(lambda: admin("node", "remove", 4, "--force", "--yes"), longest_pause=2)
    eventually(lambda: is_complete(4) and (work / "store-3/identity").exists(), longest_pause=2)

    kubernetes.kubectl("delete", "statefulset", "store", "--cascade=orphan", "--wait=false")
    eventually(lambda: not kubernetes.kubectl.attempt("get", "statefulset", "store"))
    kubernetes.install("store", *settings, "replicas=4", "disks.size=200Gi")
    assert kubernetes.get("pod", "store-0")["metadata"]["uid"] == pod["metadata"]["uid"]
