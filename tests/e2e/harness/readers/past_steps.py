"""Bringing back the past, and destroying it: versions, the trash, rewinds and conflicts."""

import uuid
from collections.abc import Callable, Set

from harness.readers.observer import HIDDEN, Reach, Spot
from harness.readers.people import WITNESS, Reader
from harness.readers.rules import Gift
from harness.readers.turn import EDITORS, FILE_NAMES, FOLDER_NAMES, MANAGERS, Impossible, Turn, World, steps
from harness.readers.writes import write_of
from harness.twins import child
from harness.waiting import eventually
from harness.web_api import Json, expect

# How many steps back a rewind goes, at most.
REWIND_STEPS_MAX = 15


def give_back(turn: Turn, writes_of: Callable[[str], Set[int]]) -> None:
    """What the actor once read may return anywhere, but what lay in a closed folder only to its readers."""
    world = turn.world
    for place in world.atlas.held:
        writes = writes_of(place) & world.judge.ever[turn.claim.actor]
        if fence := world.atlas.fence(place):
            turn.claim.gifts += [world.atlas.gift_into(writes, {fence}), Gift(writes, world.atlas.readers[place])]
        else:
            turn.claim.gifts.append(Gift(writes, world.people.names))


def give_deleted(turn: Turn) -> None:
    atlas = turn.world.atlas
    give_back(turn, lambda place: set() if place in atlas.live else {atlas.current.get(place, 0)})


def restore_path(turn: Turn) -> None:
    world = turn.world
    gone = (spot for spot in world.former.values() if spot.place not in world.atlas.live)
    spot = turn.pick(lambda spot: spot.path != "/" and not turn.at(spot, spot.path), among=gone)
    turn.say(turn.name(spot))
    give_deleted(turn)
    if turn.is_route:
        turn.call(spot.reader, ns=spot.top, path=spot.path)
    else:
        turn.run(spot.reader, spot.top, spot.path)


def trash_rows(top: Spot) -> list[Json]:
    rows: list[Json] = top.reader.ask("/trash", ns=top.top, path=top.path).get("removed", [])
    return sorted(rows, key=lambda row: (row["path"], row["size"]))


def pick_row(turn: Turn, roles: tuple[str, ...]) -> tuple[Spot, Json]:
    folder = turn.pick(lambda spot: spot.is_folder, roles)
    row = turn.one_of([row for row in trash_rows(folder) if HIDDEN not in row["path"]])
    turn.say(turn.name(folder, row["path"]))
    return folder, row


def restore_row(turn: Turn) -> None:
    folder, row = pick_row(turn, EDITORS)
    to = ""
    give_deleted(turn)
    if turn.chance(0.4):
        to = child(folder.path, turn.one_of(FOLDER_NAMES if row["kind"] == "dir" else FILE_NAMES))
        turn.say("to", to)
        atlas = turn.world.atlas
        deleted = {write for place, write in atlas.current.items() if place not in atlas.live}
        turn.give_to_path(deleted & turn.world.judge.ever[turn.claim.actor], folder, to)
    if turn.is_route:
        turn.call(folder.reader, {"ns": folder.top, "removed": row["removed"], "to": to})
    else:
        turn.run(folder.reader, folder.top, row["removed"], *filter(None, [to]))


def restore_version(turn: Turn) -> None:
    spot = turn.pick(lambda spot: spot.version > 1, EDITORS)
    version = turn.random.randrange(1, spot.version)
    turn.say(turn.name(spot), "version", version)
    rows = spot.reader.ask("/versions", ns=spot.top, path=spot.path).get("versions", [])
    writes = {write_of(row["size"]) for row in rows if row["version"] == version}
    turn.claim.gifts.append(Gift(writes, places={spot.place}))
    if turn.is_route:
        turn.call(spot.reader, {"ns": spot.top, "path": spot.path, "version": version})
    else:
        turn.run(spot.reader, spot.top, spot.path, "--version", version)


def rewind(turn: Turn) -> None:
    world = turn.world
    spot = turn.pick(lambda spot: spot.is_folder and (spot.top or spot.path != "/"), EDITORS)
    back = turn.one_of(range(1, min(len(world.moments), REWIND_STEPS_MAX) + 1))
    time, write_count = world.moments[-back]
    is_everyone = turn.chance(0.7)
    turn.say(turn.name(spot), "to after step", len(world.moments) - back + 1, "for everyone" * is_everyone)
    turn.claim.is_piecemeal = turn.claim.may_hide = True
    # Undoing only one's own changes returns to what others have written since.
    newest = write_count if is_everyone else world.write_count
    give_back(turn, lambda place: {write for write in world.atlas.held[place] if write <= newest})
    where = {"ns": spot.top, "path": spot.path}
    if turn.how == "rewind":
        turn.run(spot.reader, spot.top, spot.path, "--to", time, "--yes", *["--everyone"] * is_everyone)
    elif turn.how == "POST /past":
        turn.call(spot.reader, {**where, "time": time, "names": [*FOLDER_NAMES, *FILE_NAMES]})
    elif turn.call(spot.reader, {**where, "time": time, "everyone": is_everyone}).get("done") is False:
        eventually(lambda: all(job["done"] for job in spot.reader.ask("/rewinds", **where).get("rewinds", [])))


def purge(turn: Turn) -> None:
    if turn.how == "POST /changes purge":
        folder, row = pick_row(turn, MANAGERS)
        turn.call(folder.reader, {"ns": folder.top, "removed": row["removed"]})
    else:
        folder = turn.pick(lambda spot: spot.is_folder, MANAGERS)
        if not trash_rows(folder):
            raise Impossible
        turn.say(turn.name(folder))
        if turn.is_route:
            turn.call(folder.reader, ns=folder.top, path=folder.path)
        else:
            turn.run(folder.reader, folder.top, folder.path, "--yes")
    turn.claim.destroys = True
    # It empties a deleted shared folder without a record in that folder's journal.
    turn.reach = Reach.SWEEP


def resolve(turn: Turn) -> None:
    if not turn.world.observer.has_conflicts:
        raise Impossible
    top = turn.pick(lambda spot: spot.path == "/" and (turn.is_route or not spot.top))
    conflicts = top.reader.ask("/conflicts", ns=top.top).get("conflicts", [])
    conflict = turn.one_of(sorted(conflicts, key=lambda conflict: conflict["mine"]["size"]))
    keep = turn.one_of(("mine", "theirs", "both"))
    turn.say(turn.name(top, conflict["path"]), keep)
    turn.claim.may_hide = True
    folder = turn.at(top, conflict["path"].rpartition("/")[0] or "/") or top
    turn.give_to_path({write_of(conflict["mine"]["size"])}, folder, conflict["path"], with_past=True)
    if turn.is_route:
        turn.call(top.reader, {"ns": top.top, "id": conflict["id"], "keep": keep})
    else:
        turn.run(top.reader, "", conflict["id"], f"--{keep}")


def open_every_past(world: World, opened: set[str]) -> bool:
    """A manager opens each shared folder's past to the witness. False if all are `opened` already."""
    people, atlas, roots = world.people, world.atlas, world.observer.roots
    homes = {member.home for member in people.members}
    before = len(opened)
    for ns in [ns for ns in roots if ns not in opened | homes]:
        grant = {"ns": ns, "changes": [{"who": WITNESS, "role": "manager"}], "with_history": True}
        if any(person.web.post("/access", grant).status == 200 for person in people.persons):
            opened.add(ns)
        # One that nobody opens may be in a trash, or a closed one or a team that has lost its last member.
        elif roots[ns] in atlas.live or (atlas.is_teams(roots[ns]) and roots[ns] not in atlas.parents):
            people.cluster.admin("--namespace", f"id:{ns}", "access", "grant", "manager", WITNESS)
            expect(people.witness.web.post("/access", grant), 200)
            opened.add(ns)
    return len(opened) > before


def try_restore(reader: Reader, ns: str, row: Json, folder: str | None) -> bool:
    """Restores a row into a folder under a new name, or without a target."""
    to = {} if folder is None else {"to": f"{folder}/back-{row['time']}-{row['removed']}"}
    change = {"op": "restore_removed", "removed": row["removed"], **to}
    response = reader.web.post("/changes", {"changes": [change], "ns": ns})
    return bool(response.status == 200 and response.json()["results"][0]["ok"])


def make_private_folder(reader: Reader, ns: str) -> str:
    """A new folder at the top, which has no member but the reader if they may close it."""
    path = f"/alone-{uuid.uuid4().hex}"
    reader.web.post("/changes", {"changes": [{"op": "mkdir", "path": path}], "ns": ns})
    if (shared := reader.web.post("/shares", {"ns": ns, "path": path})).status == 200:
        reader.web.post("/access", {"ns": shared.json()["ns"], "changes": [], "closed": True})
    return path


def restore_everything(world: World, is_last_resort: bool = False) -> bool:
    """Everybody brings back what they find in a trash, each row under a new name. False if nothing came back.

    The last resort is for rows whose closed folder is purged or out of reach: a closed folder of the restorer's own.
    """
    has_restored = False
    tops = [(spot.reader, spot.ns) for spot in world.spots() if spot.is_namespace and not spot.reader.prefix]
    # Once every past is open, the witness is also the manager who may restore a team's closed folders.
    for reader, ns in [*tops, *((world.people.witness, ns) for ns in world.observer.roots)]:
        if reader.ask("/entry", ns=ns, path="/").get("role") not in (MANAGERS if is_last_resort else EDITORS):
            continue
        rows = reader.ask("/trash", ns=ns, path="/").get("removed", [])
        private = make_private_folder(reader, ns) if rows and is_last_resort else ""
        for row in rows:
            # What was deleted in a closed folder returns only into it.
            folders = (private,) if private else ("", row["path"].rpartition("/")[0], None)
            has_restored |= any(try_restore(reader, ns, row, folder) for folder in folders)
    return has_restored


STEPS = [
    *steps("restore", restore_path, {"POST /trash/restore": 3, "restore": 1}),
    *steps("restore", restore_row, {"POST /changes restore_removed": 4, "trash restore": 1}),
    *steps("restore a version", restore_version, {"POST /changes restore_version": 1, "restore": 0.3}),
    *steps("rewind", rewind, {"POST /rewinds": 2.5, "rewind": 0.7, "POST /past": 1}),
    *steps("purge", purge, {"POST /changes purge": 0.3, "DELETE /trash": 0.2, "trash empty": 0.2}),
    *steps("resolve", resolve, {"POST /conflicts": 1, "sync resolve": 0.5}),
]
