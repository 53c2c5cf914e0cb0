"""Writing, copying, moving and removing, by every way that acts at once."""

import contextlib
import json
import shutil
import time
import uuid
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

from harness.mounts import Mount
from harness.readers.observer import Reach, Spot
from harness.readers.people import BUCKET, STRANGER
from harness.readers.rules import End, Gift
from harness.readers.turn import DEPTH_MAX, EDITORS, FILE_NAMES, FOLDER_NAMES, MANAGERS, Impossible, Turn, steps
from harness.readers.writes import content
from harness.twins import child
from harness.waiting import eventually
from harness.web_api import PATCH_HEADERS, Upload

# With more files and folders than this, nothing is copied and no folder is made: each one slows every step.
PLACE_COUNT_MAX = 60
COPY_SIZE_MAX = 10


def now() -> int:
    return time.time_ns() // 1_000_000


@contextlib.contextmanager
def mounted(turn: Turn, spot: Spot) -> Iterator[Path]:
    """A new mount, since one that stays would learn of changes at no certain time."""
    assert spot.reader.cli
    mount = Mount(spot.reader.cli, f"mount-{uuid.uuid4().hex[:8]}").start()
    turn.claim.is_piecemeal = True
    try:
        yield mount.path
    except OSError:
        turn.claim.is_done = False
    [status] = eventually(lambda: [status] if not (status := mount.status())["waiting"] else None)
    turn.claim.is_done &= not status["pending"]
    mount.stop()


def s3(turn: Turn, spot: Spot, method: str, path: str, data: bytes = b"", query: str = "", **headers: str) -> None:
    named = {name.replace("_", "-"): value for name, value in headers.items()}
    response = turn.world.people.gateway(spot.reader).send(method, quote(f"/{BUCKET}{path}") + query, named, data)
    turn.claim.is_done = response.status < 300


def need_room(turn: Turn) -> None:
    if len(turn.world.atlas.live) > PLACE_COUNT_MAX:
        raise Impossible


def store(turn: Turn, folder: Spot, path: str) -> None:
    reader, write = folder.reader, turn.new_write()
    data, start = content(write), now()
    turn.say(turn.name(folder, path), f"#{write}")
    turn.give_to_path({write}, folder, path, with_past=True)
    turn.reach = Reach.CONTENT
    match turn.how:
        case "put":
            turn.run(reader, folder.top, "-", path, stdin=data)
        case "POST /content/batch":
            head = {"files": [{"path": path, "size": len(data)}]} | ({"ns": folder.top} if folder.top else {})
            turn.call(reader, json.dumps(head).encode() + b"\n" + data)
        case "POST /uploads":
            fields = {"ns": folder.top} if folder.top else {}
            begun = Upload.begin(reader.web, path, len(data), reader.prefix, **fields)
            if begun.status == 201:
                address = begun.headers["location"].removeprefix(reader.web.base)
                begun = reader.web.request("PATCH", address, data, **PATCH_HEADERS, upload_offset="0")
            turn.claim.is_done = begun.status == 204
        case "WebDAV PUT":
            turn.claim.is_done = reader.dav("PUT", path, data).status < 300
        case "S3 PutObject":
            s3(turn, folder, "PUT", path, data)
        case "mount write":
            with mounted(turn, folder) as top:
                (top / path[1:]).write_bytes(data)
        case _:
            address = reader.address("/content", ns=folder.top, path=path)
            turn.claim.is_done = reader.web.request("PUT", address, data).status == 200
    if turn.claim.is_done:
        turn.claim.stores.add(write)
        turn.world.write_times[write] = start, now()


def write(turn: Turn) -> None:
    spot = turn.pick(roles=EDITORS)
    folder = spot if spot.is_folder else turn.at(spot, spot.path.rpartition("/")[0] or "/")
    assert folder
    store(turn, folder, child(spot.path, turn.one_of(FILE_NAMES)) if spot.is_folder else spot.path)


def make_folder(turn: Turn) -> None:
    """It gets a file, since an empty folder has nothing to leak."""
    need_room(turn)
    folder = turn.pick(lambda spot: spot.is_folder and spot.path.count("/") < DEPTH_MAX, EDITORS)
    path = turn.one_of([path for name in FOLDER_NAMES if not turn.at(folder, path := child(folder.path, name))])
    if turn.how == "mkdir":
        turn.run(folder.reader, folder.top, path)
    elif turn.how == "WebDAV MKCOL":
        folder.reader.dav("MKCOL", path)
    else:
        turn.call(folder.reader, {"ns": folder.top, "path": path})
    store(turn, folder, child(path, turn.one_of(FILE_NAMES)))


def pick_entry(turn: Turn, roles: tuple[str, ...]) -> Spot:
    is_folder = turn.chance(0.6) and not turn.how.startswith("S3 ")
    return turn.pick(lambda spot: spot.path != "/" and spot.is_folder == is_folder, roles)


def carry(turn: Turn) -> None:
    """Copies or moves."""
    is_move = turn.claim.operation == "move"
    if not is_move:
        need_room(turn)
    source = pick_entry(turn, EDITORS if is_move else ())
    if not is_move and len(turn.world.atlas.below(source.place)) > COPY_SIZE_MAX:
        raise Impossible
    reader = source.reader
    folder, path = turn.pick_target(source, crosses=turn.is_route)
    turn.say(turn.name(source), turn.name(folder, path))
    turn.give_to_path(turn.shown(source), folder, path)
    turn.claim.may_hide = True
    match turn.how:
        case "mv" | "cp":
            result = turn.run(reader, source.top, "-f" if is_move else "-r", source.path, path)
            # A copy without a closed folder fails, and says how far it came.
            turn.claim.is_piecemeal = result.text.startswith("copied ")
        case "WebDAV MOVE" | "WebDAV COPY":
            turn.claim.is_done = reader.dav.move(source.path, path, turn.how.split()[1]).status in (201, 204)
        case "S3 CopyObject":
            s3(turn, source, "PUT", path, x_amz_copy_source=quote(f"/{BUCKET}{source.path}"))
        case "mount rename":
            with mounted(turn, source) as top:
                (top / source.path[1:]).rename(top / path[1:])
        case _:
            to_ns = "" if folder.top == source.top else folder.top or reader.home
            more = {"replace": True} if is_move else {}
            answer = turn.call(reader, {"ns": source.top, "path": source.path, "to": path, "to_ns": to_ns, **more})
            reasons = [done.get("problem", {}).get("reason", {}).get("id") for done in answer.get("results", [])]
            turn.claim.is_piecemeal = "copied_without_closed" in reasons


def remove(turn: Turn) -> None:
    spot = pick_entry(turn, EDITORS)
    turn.say(turn.name(spot))
    turn.claim.may_hide = True
    end_by_removal(turn, spot)
    match turn.how:
        case "rm":
            turn.run(spot.reader, spot.top, "-r", spot.path)
        case "WebDAV DELETE":
            turn.claim.is_done = spot.reader.dav("DELETE", spot.path).status == 204
        case "S3 DeleteObject":
            s3(turn, spot, "DELETE", spot.path)
        case "mount unlink":
            with mounted(turn, spot) as top:
                (shutil.rmtree if spot.is_folder else Path.unlink)(top / spot.path[1:])
        case _:
            turn.call(spot.reader, {"ns": spot.top, "path": spot.path})


def end_by_removal(turn: Turn, spot: Spot) -> None:
    """Those who had only this item lose it, unless the actor had merely added it to their files."""
    atlas, around = turn.world.atlas, turn.at(spot, spot.path.rpartition("/")[0] or "/")
    if not around or atlas.parents.get(spot.place) != around.place:
        return
    owner, places = atlas.owners[spot.place], atlas.below(spot.place)
    if owner != spot.reader.name and not atlas.is_teams(spot.place):
        # A person's closed folder only loses its place if somebody else deletes it.
        places = {place for place in places if atlas.fence(place) not in places}
    turn.claim.ends.append(End(turn.world.people.names - atlas.readers[around.place] - {owner}, places))


def publish(turn: Turn) -> None:
    spot = turn.pick(lambda spot: not spot.is_folder, EDITORS)
    acl = turn.one_of(("public-read", "public-read", "private"))
    role = spot.reader.ask("/entry", ns=spot.top, path=spot.path).get("role")
    turn.say(turn.name(spot), acl, f"as {role}")
    if acl == "private":
        turn.claim.ends.append(End({STRANGER}, {spot.place}))
    elif role in MANAGERS:
        turn.claim.gifts.append(Gift({spot.write}, {STRANGER}))
    s3(turn, spot, "PUT", spot.path, query="?acl=", x_amz_acl=acl)
    if turn.claim.is_done:
        turn.world.atlas.published[spot.place] = spot.write if acl != "private" and role in MANAGERS else 0


WRITES = {"PUT /content": 7, "POST /content/batch": 0.5, "POST /uploads": 0.5, "put": 0.5, "WebDAV PUT": 1}
STEPS = [
    *steps("write", write, WRITES | {"S3 PutObject": 2, "mount write": 0.2}),
    *steps("make a folder", make_folder, {"POST /changes mkdir": 8, "mkdir": 0.5, "WebDAV MKCOL": 1}),
    *steps("copy", carry, {"POST /changes copy": 4, "cp": 1.5, "WebDAV COPY": 1, "S3 CopyObject": 0.3}),
    *steps("move", carry, {"POST /changes move": 5, "mv": 1.5, "WebDAV MOVE": 1, "mount rename": 0.3}),
    *steps(
        "remove",
        remove,
        {"POST /changes remove": 4, "rm": 1, "WebDAV DELETE": 1, "S3 DeleteObject": 0.3, "mount unlink": 0.2},
    ),
    *steps("set an ACL", publish, {"S3 PutObjectAcl": 1.5}),
]
