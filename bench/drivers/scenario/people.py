"""The problems of many people: storms, duplicates, sharing, conflicts and live editing."""

import os
import statistics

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


def edited_text(number: int, *authors: str) -> str:
    """A file with the edits of these devices. In even files, a and b change the same line."""
    lines = [f"line {at} of file {number}\n" for at in range(20)]
    for author in authors:
        lines[17 if author == "b" and number % 2 else 2] = f"edit of {author}\n"
    return "".join(lines)


def conflicts() -> list[Row]:
    """An edit is kept if both devices get its exact text: at once, or after the losing side is chosen."""
    count = 100
    with private_network(), scratch() as sandbox:
        laptop, desktop = devices = new_pair(Cluster(sandbox))

        def files_with(*authors: str) -> set[int]:
            return {
                number
                for number in range(count)
                if all((each.folder / f"{number}.txt").read_text() == edited_text(number, *authors) for each in devices)
            }

        laptop.folder.mkdir()
        for number in range(count):
            (laptop.folder / f"{number}.txt").write_text(edited_text(number))
        exchange(laptop, desktop)
        for device in devices:
            for number in range(count):
                (device.folder / f"{number}.txt").write_text(edited_text(number, device.name))
        exchange(laptop, desktop, laptop)
        copy_count = len({file.name for device in devices for file in device.folder.glob("*.txt")}) - count
        # Where both changed one line, the second edit alone would pass for a merge.
        merged = files_with(laptop.name, desktop.name) - files_with(desktop.name)
        winners, listed = files_with(laptop.name), laptop.conflicts()
        for conflict in listed:
            # The winner never had the losing text, so it must come from the cluster.
            laptop.sync("resolve", "--mine", conflict["path"])
        exchange(laptop, desktop)
        losers = files_with(desktop.name)
    lost = f"{2 * count - len(merged | winners) - len(merged | losers)} of {2 * count} edits lost"
    result = f"{len(merged)} merged, {len(listed)} listed for a decision; {lost}; {copy_count} copies"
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
