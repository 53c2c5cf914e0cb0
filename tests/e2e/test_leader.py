"""The loss of the metadata leader. test_metadata_faults.py has the other faults of metadata."""

from harness import eventually
from harness.baseline import Baseline, round_trip


def test_writes_survive_the_death_of_the_leader(cluster):
    nodes = cluster.up_nodes("--nodes", 3, "--zones", 3, "--profile", "1+1")
    assert cluster.wait_for_voters(), "all three vote"
    with Baseline(cluster).load("leader") as history:
        assert history.wait_for_writes(3), "writes are acknowledged"
        leader = nodes.leader()
        nodes.kill(leader)
        assert history.wait_for_writes(3), "writes continue without the leader"
        assert eventually(lambda: nodes.leader() != leader), "another node takes over"
        assert round_trip(cluster.admin, "/later"), "a chunked file is stored without it"
        nodes.start(leader)
        assert cluster.wait_for_voters(), "the old leader catches up"
