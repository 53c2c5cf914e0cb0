"""Measures the web app's latency with Chromium and a single-node cluster, printing one line per figure."""

from pathlib import Path

from harness import ROOT, Cluster
from harness.programs import CACHE
from measuring import scratch, setting


def figures(name: str, hidden_seconds: int) -> list[str]:
    """`name` is that of a file in apps/web/bench."""
    with scratch() as sandbox:
        cluster = Cluster(sandbox)
        cluster.up()
        web = sandbox.program(ROOT / "tools/web.sh").with_env(
            # It may have to install its tools, with the user's settings.
            HOME=Path.home(),
            CLOUDSYNC_CACHE=CACHE,
            CLOUDSYNC_WEB_BENCH="yes",
            HIDDEN_SECONDS=hidden_seconds,
            CLOUDSYNC_WEB_URL=cluster.web,
            ANN_PASSWORD=cluster.create_account("ann").password,
        )
        lines = web("test", f"bench/{name}").output.splitlines()
        return [line.rpartition("figure ")[2] for line in lines if "figure " in line]


def run(name: str = "browser") -> None:
    for figure in figures(name, setting("HIDDEN_SECONDS", 600)):
        print(" ", figure)
