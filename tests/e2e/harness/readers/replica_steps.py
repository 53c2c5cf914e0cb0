"""Work on devices that are offline, their first and later syncs, and copies of their folders."""

import copy
import shutil
from pathlib import PurePosixPath

from harness.dav import NextcloudClient
from harness.devices import Device
from harness.readers.observer import Reach
from harness.readers.replicas import GUARDED, Change, Replica, is_within
from harness.readers.rules import Gift, Route
from harness.readers.turn import DEPTH_MAX, FILE_NAMES, FOLDER_NAMES, Impossible, Turn, World, steps
from harness.readers.writes import content
from harness.twins import child
from harness.web_api import expect

# With more, each would sync too seldom. The oldest is then given up.
REPLICA_COUNT_MAX = 3


def keep(turn: Turn, replica: Replica) -> None:
    replicas = turn.world.replicas
    replicas[:] = [*replicas[1 - REPLICA_COUNT_MAX :], replica]
    turn.claim.actor = replica.owner.name


def new_device(turn: Turn) -> None:
    """It has files before its first sync, or syncs at once."""
    world, cluster = turn.world, turn.world.people.cluster
    if len(world.replicas) == REPLICA_COUNT_MAX and turn.chance(0.7):
        raise Impossible
    if turn.how == "nextcloudcmd" and not shutil.which("nextcloudcmd"):
        raise Impossible
    owner = turn.pick(lambda spot: not spot.top).reader
    name = f"{'laptop' if turn.how == 'login' else 'nextcloud'}{len(world.moments) + 1}"
    app = (
        Device.join(cluster, owner.name, name)
        if turn.how == "login"
        else NextcloudClient(cluster.sandbox, owner.dav, name)
    )
    app.folder.mkdir(exist_ok=True)
    replica = Replica(name, owner, app, {"/": [world.observer.roots[owner.home]]})
    keep(turn, replica)
    turn.say(name)
    if turn.chance(0.4):
        write_at(turn, replica, f"/{turn.one_of(FOLDER_NAMES)}/{turn.one_of(FILE_NAMES)}")
    exchange(turn, replica)


def copy_device(turn: Turn) -> None:
    old = turn.one_of([replica for replica in turn.world.replicas if isinstance(replica.app, Device)])
    name = f"copy{len(turn.world.moments) + 1}"
    device = Device.join(turn.world.people.cluster, old.owner.name, name)
    shutil.copytree(old.app.folder, device.folder)
    turn.world.replicas.remove(old)
    keep(turn, Replica(name, old.owner, device, *copy.deepcopy((old.knew, old.had, old.changes))))
    turn.say(old.name, "to", name)
    turn.places |= old.places_of("/")
    turn.reach = Reach.NOTHING


def pick_path(turn: Turn, is_top_allowed: bool) -> tuple[Replica, str, dict[str, int]]:
    trees = [(replica, replica.tree()) for replica in turn.world.replicas]
    choices = [(replica, path, tree) for replica, tree in trees for path in tree if is_top_allowed or path != "/"]
    # Other names have the time of day in them.
    choices = [choice for choice in choices if "conflict" not in choice[1]]
    replica, path, tree = turn.one_of(turn.prefer_near(choices, lambda choice: choice[0].knew.get(choice[1], [""])[0]))
    turn.claim.actor, turn.reach = replica.owner.name, Reach.NOTHING
    turn.places |= replica.places_of(path)
    return replica, path, tree


def write_at(turn: Turn, replica: Replica, path: str) -> None:
    write, folder = turn.new_write(), path.rpartition("/")[0] or "/"
    turn.say(path, f"#{write}")
    replica.local(folder).mkdir(exist_ok=True)
    replica.local(path).write_bytes(content(write))
    replica.had.pop(path, None)
    replica.changes.append(Change({write}, replica.places_of(path) | replica.places_of(folder)))


def write(turn: Turn) -> None:
    replica, path, tree = pick_path(turn, is_top_allowed=True)
    if not tree[path]:
        if path.count("/") < DEPTH_MAX and turn.chance(0.3):
            path = child(path, turn.one_of(FOLDER_NAMES))
        path = child(path, turn.one_of(FILE_NAMES))
    turn.say(replica.name)
    write_at(turn, replica, path)


def remove(turn: Turn) -> None:
    replica, path, tree = pick_path(turn, is_top_allowed=False)
    turn.say(replica.name, path)
    if tree[path]:
        replica.local(path).unlink()
    else:
        shutil.rmtree(replica.local(path))
    for places in replica.forget(path).values():
        replica.changes.append(Change(set(), {places[0]}, {places[0]}, is_deletion=True))


def move(turn: Turn) -> None:
    replica, path, tree = pick_path(turn, is_top_allowed=False)
    folders = [folder for folder, write in tree.items() if not write and not is_within(folder, path)]
    folder = turn.one_of([folder for folder in folders if folder.count("/") < DEPTH_MAX])
    names = FILE_NAMES if tree[path] else FOLDER_NAMES
    target = turn.one_of([target for name in names if (target := child(folder, name)) not in tree])
    turn.say(replica.name, path, target)
    places = replica.places_of(folder)
    turn.places |= places
    replica.local(path).rename(replica.local(target))
    moved = replica.forget(path)
    replica.knew |= {target + rest: [*known, *sorted(places)] for rest, known in moved.items()}
    # A closed folder inside it stays closed.
    closed = [path + rest for rest, known in moved.items() if rest and known[0] in turn.world.atlas.closed]
    inside = (inner for inner in tree if is_within(inner, path) and not any(is_within(inner, top) for top in closed))
    replica.changes.append(Change({tree[inner] for inner in inside}, places, set(moved.get("", [])[:1])))


def sync(turn: Turn) -> None:
    replicas = [replica for replica in turn.world.replicas if isinstance(replica.app, Device) == (turn.how == "sync")]
    replica = turn.one_of([replica for replica in replicas for _ in range(4 if replica.changes else 1)])
    turn.claim.actor = replica.owner.name
    turn.say(replica.name)
    exchange(turn, replica)


def allow(turn: Turn) -> None:
    """Its owner lets Nextcloud's app send what it has in a folder to the one that is at that path now."""
    replica = turn.one_of([replica for replica in turn.world.replicas if isinstance(replica.app, NextcloudClient)])
    owner = replica.owner
    assert owner.cli
    waiting = turn.one_of(owner.cli.json("device", "waiting"))
    device, path = waiting["device"], waiting["path"]
    turn.claim.actor, turn.reach = owner.name, Reach.NOTHING
    turn.say(path, "for", replica.name)
    if turn.how == "device allow":
        owner.cli("device", "allow", str(device), path)
    else:
        expect(owner.web.post("/inbox/allow", {"device": str(device), "folder": path}), 204)
    spots = {spot.path: spot for spot in turn.world.spots(owner) if not spot.top}
    place = next(spots[at].place for at in map(str, (PurePosixPath(path), *PurePosixPath(path).parents)) if at in spots)
    # All of a person's apps have one password here.
    for app in turn.world.replicas:
        if app.owner is owner and isinstance(app.app, NextcloudClient):
            app.allowed[path] = place


def exchange(turn: Turn, replica: Replica) -> None:
    world, claim = turn.world, turn.claim
    atlas, is_ours = world.atlas, isinstance(replica.app, Device)
    claim.operation = "sync" if is_ours else "Nextcloud's sync"
    claim.is_piecemeal = claim.may_hide = True
    stored = {write for writes in world.judge.ever.values() for write in writes}
    for change in replica.changes:
        turn.places |= change.places | change.subjects
        turn.writes |= change.writes
        claim.gifts.append(Gift(change.writes, {claim.actor}, with_past=True))
        if change.is_deletion:
            claim.spares |= change.subjects if change.has_lapsed and is_ours else set()
        elif not (change.has_lapsed and is_ours):
            inside = {write for place, write in atlas.current.items() if change.subjects & {*atlas.open_chain(place)}}
            claim.gifts.append(atlas.gift_into(change.writes | inside, change.places))
            claim.gifts.append(atlas.gift_into(change.writes - stored, change.places, with_past=True))
            if not is_ours:
                # It sends a move before the edits in what it has moved, and the server cannot know that they follow.
                claim.gifts.append(atlas.gift_into(inside, change.places, with_past=True))
    before = replica.tree()
    for top, place in replica.allowed.items():
        writes = {write for path, write in before.items() if write and is_within(path, top)}
        if writes and place in atlas.live:
            turn.places.add(place)
            claim.gifts.append(atlas.gift_into(writes, {place}, with_past=True))
    # It has them already, and may keep them where nobody else reads.
    claim.gifts.append(Gift(set(before.values()), {claim.actor}, with_past=True))
    if (code := replica.sync()) == GUARDED:
        claim.operation = "sync past a guard"
        code = replica.answer_guard()
    claim.is_done = code == 0
    claim.stores = set(before.values()) - stored - replica.all_writes() - {0}
    after = replica.tree()
    if is_ours and code != GUARDED:
        claim.on_device = {replica.knew[path][0] for path, write in replica.had.items() if after.get(path) == write}
    world.observer.has_conflicts = True
    turn.afterwards = lambda: learn(world, replica, is_complete=code == 0)


def learn(world: World, replica: Replica, is_complete: bool) -> None:
    """Pairs the local paths with what its owner now has at them."""
    tree = replica.tree()
    remote = {spot.path: spot for spot in world.spots(replica.owner) if not spot.top}
    opened = world.judge.sights[replica.owner.name].places
    paired = {path: spot for path, spot in remote.items() if tree.get(path) == spot.write and spot.place in opened}
    replica.knew = {path: places for path, places in replica.knew.items() if path in tree}
    replica.knew |= {path: [spot.place] for path, spot in paired.items()}
    replica.had = {path: spot.write for path, spot in paired.items() if spot.write}
    sent = {seen.write for seen in world.judge.sights[replica.owner.name].seen if seen.route == Route.CONFLICT}
    unsent = {write for path, write in tree.items() if path not in paired} - sent - {0}
    replica.changes = [
        change
        for change in replica.changes
        if change.writes & unsent or (not is_complete and change.subjects & world.atlas.live)
    ]


def note_lapses(world: World) -> None:
    for replica in world.replicas:
        opened = world.judge.sights[replica.owner.name].places
        for change in replica.changes:
            change.has_lapsed |= bool(change.places & world.atlas.live) and not change.places & opened


STEPS = [
    *steps("set up a device", new_device, {"login": 1.5, "nextcloudcmd": 0.7}),
    *steps("copy a synced folder", copy_device, {"local copy": 0.6}),
    *steps("write offline", write, {"local write": 8}),
    *steps("remove offline", remove, {"local remove": 2}),
    *steps("move offline", move, {"local move": 2}),
    *steps("allow an app", allow, {"device allow": 1, "POST /inbox/allow": 1}),
    *steps("sync", sync, {"sync": 8, "nextcloudcmd": 3}),
]
