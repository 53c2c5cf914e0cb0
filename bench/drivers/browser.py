"""Measures the web app's latency with Chromium and a single-node cluster, printing one line per figure."""

from pathlib import Path

from harness import ROOT, Cluster
from harness.programs import CACHE
from measuring import scratch


def run() -> None:
    with scratch() as sandbox:
        cluster = Cluster(sandbox)
        cluster.up()
        web = sandbox.program(ROOT / "tools/web.sh").with_env(
            # It may have to install its tools, with the user's settings.
            HOME=Path.home(),
            CLOUDSYNC_CACHE=CACHE,
            CLOUDSYNC_WEB_BENCH="yes",
            CLOUDSYNC_WEB_URL=cluster.web,
            ANN_PASSWORD=cluster.create_account("ann").password,
        )
        for line in web("test").output.splitlines():
            if "figure " in line:
                print(" ", line.rpartition("figure ")[2])
