"""Drains a node of a real cluster and replaces another with it: preview, refusals, freed sources, intact files."""

import pytest

from harness import eventually
from harness.baseline import random_files, reads_back

pytestmark = pytest.mark.slow


def wait_until_empty(cluster, node):
    def is_empty(layout):
        return [(disk["state"], disk["used_bytes"]) for disk in layout["disks"] if disk["node"] == node] == [
            ("drained", 0)
        ]

    return cluster.wait_for("layout show", is_empty)


def test_a_node_is_drained_and_replaces_another(cluster, work):
    nodes, admin = cluster.up_nodes("--nodes", 5, "--zones", 1, "--profile", "2+1"), cluster.admin
    layout, tree = admin.with_options("admin", "layout"), random_files(work / "tree", range(7000, 420_001, 7000))
    assert admin("put", tree, "/tree"), "files are stored"
    assert "there is no disk 99" in layout.refusal("stage", "drain", "disk:99"), "an unknown disk is refused"
    unsafe = eventually(lambda: layout.json("stage", "drain", "zone:zone1")["problems"])
    assert unsafe, "draining everything is previewed as unsafe"
    assert layout.attempt("apply", layout.json("show")["version"]).code == 4, "and refused"
    assert all(disk["staged"] is None for disk in layout.json("revert")["disks"]), "it is reverted"

    plan = layout.json("stage", "drain", "node:5")
    assert 0 < plan["slots"] <= 1.02 * plan["slots_min"], "draining a node moves close to the minimum"
    assert all(disk["slots"] > 0 for disk in layout.json("show")["disks"]), "staging moves nothing"
    assert layout.attempt("apply", 0).code == 4, "an outdated version is refused"
    assert layout("apply", layout.json("show")["version"]), "it is applied"
    assert wait_until_empty(cluster, 5), "the node ends up empty"
    assert cluster.wait_until_healthy(), "the cluster is healthy"

    plan = layout.json("stage", "replace", "node:4", "node:5")
    assert 0 < plan["slots"] <= 1.02 * plan["slots_min"], "replacing a node moves close to the minimum"
    assert layout("apply", layout.json("show")["version"]), "it is applied"
    assert wait_until_empty(cluster, 4), "the replaced node ends up empty"
    assert nodes.dev("kill", 4), "it is stopped"
    assert eventually(lambda: admin("admin", "node", "remove", 4, "--yes")), "and removed without force"
    assert cluster.wait_for_status(
        lambda status: status["backup"]["age_ms"] is not None and not status["backup"]["outdated"]
    ), "the new layout is backed up"
    assert nodes.dev("kill", 3), "one more node is killed"
    assert reads_back(admin, "/tree", tree), "the files are downloaded, and equal"
