"""A single-process cluster with one user, for the search and thumbnail benchmarks."""

import http.client
import sys
import urllib.parse
from typing import Any

from harness import Cluster, eventually
from harness.web_api import BASE, token_in
from measuring import TIMEOUT_SECONDS


class Api:
    """A persistent connection to the web API."""

    def __init__(self, url: str, token: str) -> None:
        self.connection = http.client.HTTPConnection(urllib.parse.urlsplit(url).netloc, timeout=TIMEOUT_SECONDS)
        self.headers = {"authorization": f"Bearer {token}"}

    def request(self, method: str, endpoint: str, body: bytes | None = None, **query: str | int) -> bytes:
        """Sends a request that must succeed."""
        self.connection.request(method, f"{BASE}/{endpoint}?{urllib.parse.urlencode(query)}", body, self.headers)
        response = self.connection.getresponse()
        content = response.read()
        if response.status != 200:
            raise RuntimeError(f"{endpoint} {query}: {response.status} {content[:300]!r}")
        return content


class SearchNode:
    def __init__(self, cluster: Cluster, has_search: bool) -> None:
        self.cluster = cluster
        self.cluster.up(*([] if has_search else ["--no-search"]))
        self.user = self.cluster.user("ann")
        self.token = token_in(cluster.work / "ann.cred")

    def connect(self) -> Api:
        return Api(self.cluster.web, self.token)

    def settle(self, name_count: int) -> Any:
        """Waits until this many names are indexed and no work is left. Returns the node's report."""

        def idle_report() -> Any:
            jobs = self.cluster.admin.json("admin", "jobs")["nodes"][0]
            left = jobs["namespaces_behind"] + jobs["running"] + sum(jobs["waiting"].values())
            return jobs if jobs["names"] >= name_count and left == 0 else None

        jobs = eventually(idle_report, TIMEOUT_SECONDS, longest_pause=0.25)
        if jobs["failed"]:
            sys.exit(f"bench: {jobs['failed']} files could not be read: {jobs['failures'][:3]}")
        return jobs
