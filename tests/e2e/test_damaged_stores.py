"""With any file missing, empty or unreadable, a single node serves everything, or refuses and changes nothing."""

import os
import shutil
import signal

import pytest

from harness import eventually
from harness.baseline import random_files, reads_back
from harness.file_systems import FileSystem
from harness.machines import Machine
from harness.mounts import mount_small_disk

ROCKSDB = ["CURRENT", "IDENTITY", "LOCK", "LOG", "MANIFEST-*", "OPTIONS-*", "*.log", "*.sst", "reserve"]
SEARCH = ["meta.json", ".managed.json", "*.fast", "*.fieldnorm", "*.idx", "*.pos", "*.store", "*.term"]
FILES = [
    *["LOCK", "identity", "map", "store", "time", "disks", "keys/cluster.key"],
    *["meta/*/log/STORE", "meta/*/log/*.raftlog"],
    *[f"meta/*/state0/{name}" for name in ROCKSDB],
    *["disk1/LOCK", "disk1/SUPER.a", "disk1/SUPER.b", "disk1/seg/*.seg"],
    *[f"disk1/index/{name}" for name in ROCKSDB],
    *[f"search/**/names/{name}" for name in SEARCH],
]
# The whole list takes minutes.
USUAL = ["LOCK", "identity", "meta/*/log/STORE", "meta/*/log/*.raftlog", "meta/*/state0/MANIFEST-*"]
CASES = [pytest.param(file, marks=pytest.mark.slow if file in USUAL else pytest.mark.acceptance) for file in FILES]
DAMAGES = {"missing": os.unlink, "empty": lambda file: os.truncate(file, 0), "unreadable": lambda file: file.chmod(0)}
# Without these capabilities, root heeds a file's mode.
HEEDING_MODES = ("setpriv", "--bounding-set=-dac_override,-dac_read_search") if os.geteuid() == 0 else ()
SERVING = "Ctrl-C stops it"


@pytest.fixture(scope="module")
def stopped(module_cluster):
    """WORK/whole is the data directory of a node that has stopped cleanly once, and was then killed."""
    cluster, work = module_cluster, module_cluster.work
    cluster.up()
    cluster.admin("put", random_files(work / "tree", [10, 50_000, 900_000], "lighthouse"), "/tree")
    eventually(lambda: is_whole(cluster) and (cluster.data / "time").exists())
    cluster.stop()
    cluster.up()
    cluster.admin("put", random_files(work / "tree/later", [10, 900_000]), "/tree/later")
    cluster.stop(signal.SIGKILL)
    shutil.copytree(cluster.data, work / "whole")
    return cluster


def is_whole(cluster):
    admin = cluster.admin
    return reads_back(admin, "/tree", cluster.work / "tree") and "lighthouse2" in admin("find", "lighthouse")


def contents(data, victim):
    """Of all files but RocksDB's messages. The victim may be unreadable."""
    files = (file for file in data.rglob("*") if file.is_file() and not file.name.startswith("LOG"))
    return {file: file.stat().st_size if file == victim else hash(file.read_bytes()) for file in files}


def refusal(cluster):
    """Starts the node. Returns its output if it refuses; otherwise checks that it is whole, and stops it."""
    node = cluster.cloudsync.under(*HEEDING_MODES).spawn("up", "--data", cluster.data, "--listen", cluster.listen)
    try:
        eventually(lambda: not node.is_running or SERVING in node.output)
        if not node.is_running:
            return node.output
        assert eventually(lambda: is_whole(cluster)), "a node that starts has every file"
        return None
    finally:
        node.stop()


@pytest.mark.sampled(3)
@pytest.mark.parametrize("damage", DAMAGES)
@pytest.mark.parametrize("pattern", CASES)
def test_a_node_starts_whole_or_changes_nothing(stopped, pattern, damage):
    data, whole = stopped.data, stopped.work / "whole"
    shutil.rmtree(data)
    shutil.copytree(whole, data)
    victim = max(data.glob(pattern), key=lambda file: file.stat().st_size)
    DAMAGES[damage](victim)
    before = contents(data, victim)
    first, second = refusal(stopped), refusal(stopped)
    assert (first is None) == (second is None), f"both starts end alike: {first or second}"
    if first is not None:
        assert victim.name in first or str(victim.parent) in first, "the refusal says where the damage is"
        assert contents(data, victim) == before, "two refused starts change nothing"
        victim.unlink(missing_ok=True)
        shutil.copy(whole / victim.relative_to(data), victim)
        assert refusal(stopped) is None, "the node starts once the file is back"


@pytest.mark.slow
@pytest.mark.root
def test_a_state_that_the_log_cannot_rebuild_is_left_as_it_is(cluster, sandbox, work):
    node = Machine(cluster, "node", 6, {"search.enabled": False})
    # On a small disk, the log is trimmed early.
    mount_small_disk(sandbox, node.data, "64m")
    node.found()
    cluster.admin("put", random_files(work / "tree", [4000] * 3000), "/tree")

    def is_trimmed():
        cluster.admin("put", "-", "/commit", stdin=os.urandom(8))
        numbers = [int(file.stem, 16) for file in node.data.glob("meta/*/log/*.raftlog")]
        return len(numbers) < max(numbers)

    eventually(is_trimmed)
    node.stop()
    for name, share in [("CURRENT", 0), ("MANIFEST-*", 0), ("MANIFEST-*", 0.1), ("*.sst", 0)]:
        victim = min(node.data.glob(f"meta/*/state0/{name}"))
        whole = victim.read_bytes()
        os.truncate(victim, int(len(whole) * share))
        before = contents(node.data, victim)
        assert [node.start().wait(), node.start().wait()] == [1, 1], f"{name}: both starts are refused"
        assert contents(node.data, victim) == before, f"{name}: they change nothing"
        victim.write_bytes(whole)
    node.start().wait_for("node is up")
    assert reads_back(cluster.admin, "/tree", work / "tree")


@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.root
@pytest.mark.parametrize("part", ["state0", "log"])
def test_a_store_resumes_after_a_failed_write(cluster, sandbox, work, part):
    cluster.data = FileSystem(sandbox, "ext4").path / "data"
    cluster.credentials = cluster.data / "admin.cred"
    server, admin = cluster.up("--no-search"), cluster.admin
    admin("put", "-", "/before", stdin="kept")
    directory = next(cluster.data.glob(f"meta/*/{part}"))
    sandbox.run("chattr", "-R", "+i", directory)
    # More than the state holds in memory.
    upload = admin.spawn("put", random_files(work / "tree", [4000] * 6000), "/tree")
    server.wait_for("Operation not permitted")
    upload.stop(signal.SIGKILL)
    sandbox.run("chattr", "-R", "-i", directory)
    assert eventually(lambda: admin("put", "-", "/after", stdin="new")), "writes resume without a restart"
    assert admin("cat", "/before").text == "kept"
