"""Measures the web app's latency with Chromium and a single-node cluster, printing one line per figure."""

import os
from pathlib import Path

from harness import ROOT, Cluster
from harness.programs import CACHE
from measuring import scratch


def run(name: str = "browser") -> None:
    """`name` is that of a file in apps/web/bench."""
    with scratch() as sandbox:
        cluster = Cluster(sandbox)
        cluster.up()
        web = sandbox.program(ROOT / "tools/web.sh").with_env(
            # It may have to install its tools, with the user's settings.
            HOME=Path.home(),
            CLOUDSYNC_CACHE=CACHE,
            CLOUDSYNC_WEB_BENCH="yes",
            HIDDEN_SECONDS=os.environ.get("HIDDEN_SECONDS", "600"),
            CLOUDSYNC_WEB_URL=cluster.web,
            ANN_PASSWORD=cluster.create_account("ann").password,
        )
        for line in web("test", f"bench/{name}").output.splitlines():
            if "figure " in line:
                print(" ", line.rpartition("figure ")[2])
