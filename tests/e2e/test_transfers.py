"""Round trips of a tree of edge cases, compared by independent code.

Downloads go into empty and existing directories, onto a full disk, with few descriptors and without root. Transfers are
interrupted by signals, and resume. RESUME_MIB sizes the file whose upload is killed.
"""

import os
import random
import signal
import time

import pytest

from harness import eventually
from harness.mounts import mount_small_disk
from harness.trees import (
    allocated_bytes,
    change_edge_cases,
    differences,
    make_edge_cases,
    partial_files,
    write,
    write_random,
    write_sparse,
)
from harness.unprivileged import unprivileged

EIGHT_NODES = ("--nodes", 8, "--zones", 3, "--profile", "4+2")
# With extended attributes and hard links.
PUT, GET = ("put", "-X", "-H"), ("get", "-X", "-H")
RESUME_SIZE = int(os.environ.get("RESUME_MIB", "1024")) << 20

both_sizes = pytest.mark.parametrize(
    "node_count", [pytest.param(1, marks=pytest.mark.slow), pytest.param(8, marks=pytest.mark.acceptance)]
)


@pytest.fixture
def node_count():
    return 8


@pytest.fixture
def admin(cluster, node_count):
    if node_count == 1:
        cluster.up()
    else:
        assert cluster.up_nodes(*EIGHT_NODES), "eight nodes in three zones start"
    return cluster.admin


@pytest.fixture
def tree(admin, work):
    tree = make_edge_cases(work / "tree")
    assert admin(*PUT, tree, "/tree"), "a tree of edge cases is uploaded"
    return tree


@pytest.fixture
def large(admin, work):
    large = write_random(work / "large", 400_000_000)
    assert admin("put", large, "/large"), "a large file is uploaded"
    return large


@both_sizes
def test_get_mirrors_a_tree_of_edge_cases(admin, tree, work):
    back = work / "back"
    assert admin(*GET, "/tree", back), "the tree is downloaded"
    assert differences(tree, back) == [], "the download equals the source"
    assert (again := admin.json(*GET, "/tree", back)), "a second get succeeds"
    assert again["unchanged"] == again["files"] > 2000, "the second get skips every file"
    assert again["bytes_received"] < 3_000_000
    assert differences(tree, back) == [], "the download is unchanged"
    assert (summed := admin.json(*GET, "--checksum", "/tree", back)), "get --checksum succeeds"
    assert summed["unchanged"] == summed["files"] > 2000, "get --checksum finds no difference"

    mine = write(back / "many/mine", "not from there")
    assert f"- {mine}" in admin("get", "--delete", "-n", "/tree", back), "a dry run lists the extra file"
    assert admin(*GET, "--delete", "/tree", back), "get --delete succeeds"
    assert differences(tree, back) == [], "only the extra file is removed"

    change_edge_cases(tree)
    assert admin(*PUT, "--delete", tree, "/tree"), "a changed tree is uploaded"
    write(mine, "not from there")
    assert "mine" in admin(*GET, "--delete", "--dry-run", "/tree", back), "a dry run lists the changes"
    assert mine.exists(), "the dry run changes nothing"
    assert (changed := admin.json(*GET, "--delete", "/tree", back)), "get updates the existing tree"
    assert changed["files"] - changed["unchanged"] < 20, "only the changes are transferred"
    assert changed["bytes_received"] < 6_000_000
    assert changed["removed"] == 1
    # A file that is replaced keeps its permissions.
    for name in ("sizes/4096", "sizes/0", "many/0007"):
        (back / name).chmod((tree / name).stat().st_mode)
    assert differences(tree, back) == [], "the updated tree equals the source"


@both_sizes
def test_get_needs_neither_root_nor_many_descriptors(cluster, admin, tree, work):
    assert admin.under("prlimit", "--nofile=96")(*GET, "/tree", "few"), "get works with 96 file descriptors"
    assert differences(tree, work / "few") == [], "that download equals the source"
    nobody, copy = unprivileged(cluster, work / "nobody"), work / "nobody/tree"
    assert nobody(*GET, "/tree", copy), "an unprivileged user downloads the tree, including read-only directories"
    assert differences(tree, copy) == [], "that download equals the source"
    assert nobody(*GET, "/tree", copy), "get runs again over read-only entries"
    assert differences(tree, copy) == [], "the tree is unchanged"
    assert nobody(*GET, "--checksum", "/tree", copy), "the same get works with --checksum"
    assert differences(tree, copy) == []
    (work / "closed").mkdir(0o555)
    refusal = nobody.refusal("get", "/tree/sizes/3145728", work / "closed/x")
    assert "Permission denied" in refusal, "get fails without write permission"


@pytest.mark.parametrize(
    ("node_count", "seconds"),
    [
        pytest.param(1, None, marks=pytest.mark.slow),
        pytest.param(1, 5, marks=pytest.mark.acceptance),
        pytest.param(8, None, marks=pytest.mark.acceptance),
    ],
)
def test_a_hole_is_not_transferred(admin, work, seconds):
    hole, back = write_sparse(work / "hole", 20 << 30, b"x\n"), work / "back"
    assert admin("put", hole, "/first"), "a 20 GiB sparse file is uploaded"
    hole.touch()
    put = admin.json("put", hole, "/hole")
    assert put["bytes_sent"] < 2_000_000, "a hole of 20 GiB is not sent"
    assert put["bytes"] == hole.stat().st_size
    assert admin("cat", "--range", f"{20 << 30}-", "/hole").text == "x\n", "the data after the hole is stored"
    assert (get := admin.json("get", "/hole", back)), "the sparse file is downloaded"
    assert get["bytes_received"] < 2_000_000, "a 20 GiB sparse file downloads without its hole"
    assert allocated_bytes(back) < 1000 << 10, "the download is sparse"
    assert back.stat().st_size == hole.stat().st_size, "the download has the same size"
    with back.open("rb") as file:
        assert os.pread(file.fileno(), 2, 20 << 30) == b"x\n", "the download has its last bytes"
    if seconds:
        assert put["seconds"] < seconds, "the sparse put takes under 5 s"
        assert get["seconds"] < seconds, "so does the get"


@pytest.mark.acceptance
def test_ten_thousand_small_files_make_the_round_trip(admin, work):
    for number in range(10_000):
        write(work / f"small/{number}", os.urandom(4096))
    put = admin.json("put", "small", "/small")
    assert put["files"] == 10_000, "10,000 small files are uploaded"
    get = admin.json("get", "/small", "back")
    assert get["files"] == 10_000, "the small files are downloaded"
    print(f"put {put['seconds']} s, get {get['seconds']} s")


def download(admin, source, target, directory, size):
    """Starts a get, and returns once it has `size` bytes in temporary files below the directory."""
    directory.mkdir(exist_ok=True)
    get = admin.spawn("get", source, directory / target)
    eventually(lambda: sum(map(allocated_bytes, partial_files(directory))) >= size, longest_pause=0.01)
    return get


@pytest.mark.acceptance
def test_an_interrupted_get_resumes(admin, tree, large, sandbox, work):
    killed, stopped, cmp = work / "killed", work / "stopped", sandbox.program("cmp")
    get = download(admin, "/large", "f", killed, 150_000_000)
    assert get.is_running, "its download starts"
    get.stop(signal.SIGKILL)
    assert list(killed.iterdir()) == partial_files(killed) != [], "a killed get leaves only a temporary file"
    assert (passed := admin.json("put", killed, "/killed")), "put succeeds on that directory"
    assert (passed["files"], passed["failures"]) == (0, []), "put skips the temporary file"
    assert (resumed := admin.json("get", "/large", killed / "f")), "the next get completes"
    assert resumed["bytes_received"] < 260_000_000, "it resumes instead of starting over"
    assert cmp(large, killed / "f"), "the file is equal"
    assert not partial_files(killed), "no temporary file is left"

    get = download(admin, "/large", "f", stopped, 50_000_000)
    assert get.is_running, "another download starts"
    assert get.stop(signal.SIGINT) == 130, "Ctrl-C stops it: exit code 130"
    assert not list(stopped.iterdir()), "the interrupted get leaves no file"
    get = download(admin, "/tree", "tree", stopped, 1)
    assert get.is_running, "a tree download starts"
    assert get.stop() == 143, "SIGTERM stops it: exit code 143"
    assert not partial_files(stopped), "no temporary file is left"
    assert admin(*GET, "/tree", stopped / "tree"), "the tree download resumes"
    assert differences(tree, stopped / "tree") == [], "the resumed tree equals the source"

    sources = {"/tree/sizes/3145728": tree / "sizes/3145728", "/large": large}
    for get in [admin.spawn("get", source, stopped / "both") for source in [*sources] * 2]:
        get.wait()
    is_complete = any(cmp.attempt(stopped / "both", source) for source in sources.values())
    assert is_complete, "concurrent gets to one path leave one complete file"
    assert not partial_files(stopped), "no temporary file is left"


@pytest.mark.acceptance
def test_get_leaves_obstacles_alone(admin, tree, work):
    os.mkfifo(work / "pipe")
    (work / "link").symlink_to(write(work / "linked"))
    for name in ("pipe", "link"):
        assert "cloudsync cat" in admin.refusal("get", "/tree/sizes/3145728", name), f"a {name} is not replaced"
    assert (work / "pipe").is_fifo(), "the pipe and the link still exist"
    assert (work / "link").is_symlink()
    for name in ("back", "outside"):
        (work / name).mkdir()
    (work / "back/sizes").symlink_to(work / "outside")
    assert admin.attempt("get", "/tree", "back").code == 1, "get refuses to write through a symlink"
    assert not list((work / "outside").iterdir()), "the symlink's target is untouched"
    assert (work / "back/many/0001").exists(), "the other files are downloaded"


@pytest.mark.acceptance
@pytest.mark.root
def test_get_reports_a_full_disk(admin, tree, large, sandbox, work):
    small = mount_small_disk(sandbox, work / "small", "20m")
    old = write(small / "f", "old")
    assert "no space left" in admin.refusal("get", "/large", old), "a file that does not fit is refused"
    assert (list(small.iterdir()), old.read_text()) == ([old], "old"), "only the old file remains"
    first = admin.refusal("get", "/tree", small / "tree")
    assert admin.attempt("get", "/tree", small / "tree").code == 1, "a tree that does not fit fails"
    assert first.count("\n") < 10, "the error output is short"
    assert "no space left" in first, "the error names the full disk"
    assert not partial_files(small), "no partial file is left"
    assert (small / "tree/many/0001").exists(), "files that fit are downloaded"


@pytest.mark.acceptance
def test_a_put_that_is_killed_ten_times_sends_the_file_about_once(cluster, admin, sandbox, work):
    def received():
        # Nodes report their counters at least twice a second.
        time.sleep(1)
        return sum(node["bytes_received"] or 0 for node in admin.json("admin", "node", "list"))

    def stored():
        """Bytes on the disks of all nodes, known immediately: 1.5 times what was stored, with 4+2."""
        return sum(path.stat().st_size for path in cluster.nodes.directory.glob("node*/disk1/**/*") if path.is_file())

    def put_until(target):
        put = admin.spawn("put", large, "/large")
        eventually(lambda: not put.is_running or stored() >= target, longest_pause=0)
        return put.stop(signal.SIGKILL)

    large, before = write_random(work / "large", RESUME_SIZE), received()
    for _ in range(10):
        # At most a sixteenth of the file per attempt, so that all ten are killed before it is complete.
        share = RESUME_SIZE // 64 + random.randrange(RESUME_SIZE // 24)
        assert put_until(stored() + share * 3 // 2) == 137, "the put was killed while running"
        print(f"{received() - before} bytes received")
    assert admin.attempt("stat", "/large").code == 1, "the file does not exist yet"
    assert admin("put", large, "/large"), "the last attempt completes"
    assert received() - before <= RESUME_SIZE * 1.05, "the nodes received at most 1.05 times the file"
    cat = admin.spawn("cat", "/large")
    assert cat.wait() == 0
    assert sandbox.run("cmp", cat.out, large), "the file is equal"
