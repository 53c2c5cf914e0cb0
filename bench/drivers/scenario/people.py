"""The problems of many people: storms, duplicates, sharing, conflicts and live editing."""

import os
import statistics
from collections.abc import Callable

import together
from devices import Fleet, sign_up
from harness import Cluster, Program
from harness.devices import exchange, new_pair
from harness.repeating import Repeating
from measuring import private_network, scratch, timed
from scenario.row import Row, duration
from together_servers import CloudSync, require_scripts


def thousand_users() -> list[Row]:
    with private_network(), scratch() as sandbox:
        cluster = Cluster(sandbox)
        cluster.up("--no-search")
        owner, users = cluster.user("owner"), sign_up(cluster, 1000)
        return [duplicates(cluster, users), storm(cluster, owner, users), sharing(cluster, owner, users)]


def storm(cluster: Cluster, owner: Program, users: dict[str, Program]) -> Row:
    owner("mkdir", "/team")
    namespace = owner.json("share", "/team", *users)["namespace"]
    fleet = Fleet(cluster, dict.fromkeys(users, namespace), 3, "--download")

    def spread() -> None:
        owner("put", "-", "/team/news", stdin=os.urandom(1_000_000))
        fleet.wait_for("/news")

    listings: list[float] = []
    bystander = Repeating(cluster.sandbox, lambda _: listings.append(timed(owner, "ls", "/")), pause=2)
    seconds = timed(spread)
    bystander.stop()
    repeated = f"{fleet.offline_count():,} requests had to be repeated"
    others = f"`ls` meanwhile takes {duration(max(listings))} at worst"
    result = f"All have it after {duration(seconds)}; {repeated}; {others}"
    fleet.stop()
    return Row(2, "A new file of 1 MB for 1,000 members with 3,000 devices", "Overload; some never hear of it", result)


def duplicates(cluster: Cluster, users: dict[str, Program]) -> Row:
    size, file = 1_000_000, cluster.work / "duplicate"
    file.write_bytes(os.urandom(size))
    seconds = statistics.median(timed(user, "put", file, "/duplicate") for user in users.values())
    copies = cluster.admin.json("du", "/")["cluster"]["unique_bytes"] / size
    reported, result = "5 to 8 s a check; all stored", f"{duration(seconds)} an upload; stored {copies:.1f} times"
    return Row(4, "1,000 users upload the same file of 1 MB", reported, result)


def sharing(cluster: Cluster, owner: Program, users: dict[str, Program]) -> Row:
    folder = cluster.work / "project"
    folder.mkdir()
    for number in range(10_000):
        (folder / str(number)).write_text(str(number))
    owner("put", folder, "/project")
    granted = timed(owner, "share", "/project", *users)
    namespace = owner.json("share", "/project", "user0")["namespace"]
    member = users["user999"].with_options("--namespace", f"id:{namespace}")
    assert member("cat", "/7").text == "7"
    revoked = timed(owner, "unshare", "/project", *users)
    member.refusal("cat", "/7")
    problem, result = "Share 10,000 files with 1,000 users", f"{duration(granted)}; {duration(revoked)} to revoke"
    return Row(8, problem, "2 to 3 min; longer to revoke", result)


def conflicts() -> list[Row]:
    """Half of the files are changed in different lines, and half in the same one."""
    count, lines = 100, [f"line {number}\n" for number in range(20)]
    with private_network(), scratch() as sandbox:
        laptop, desktop = new_pair(Cluster(sandbox))
        laptop.folder.mkdir()
        for number in range(count):
            (laptop.folder / f"{number}.txt").write_text("".join(lines))
        exchange(laptop, desktop)
        places: dict[str, Callable[[int], int]] = {laptop.name: lambda _: 2, desktop.name: lambda at: 2 + at % 2 * 15}
        for device in (laptop, desktop):
            for number in range(count):
                edited = [*lines]
                edited[places[device.name](number)] = f"edit of {device.name}\n"
                (device.folder / f"{number}.txt").write_text("".join(edited))
        for device in (laptop, desktop, laptop):
            device.sync.attempt("--once", device.folder, "/box")
        listed = {conflict["path"].rpartition("/")[2] for conflict in laptop.conflicts()}
        files = list(laptop.folder.glob("*.txt"))
        merged = {file.name for file in files if file.read_text().count("edit of") == 2}
    lost = count - len(merged | listed)
    result = f"{len(merged)} merged, {len(listed)} listed for a decision, {lost} lost; {len(files) - count} copies"
    problem = f"Two devices edit {count} files at once, half of them in the same line"
    return [Row(9, problem, "Overwritten, or conflicted copies", result)]


def editors() -> list[Row]:
    require_scripts()
    with scratch() as sandbox:
        latency, _ = together.team(CloudSync(sandbox, has_regions=False))
    with scratch() as sandbox:
        lost, _ = together.kill(CloudSync(sandbox, has_regions=False))
    result = f"Keys appear after {latency} (p50, p99); `kill -9` of all nodes loses {lost}"
    return [Row(12, "50 editors type 1,000 keys a second", "Lost and garbled edits", result)]
