"""Giving and ending access: shares, closed folders, links, the group and teams."""

from collections.abc import Set

from harness.readers.observer import Spot
from harness.readers.people import GROUP, GUEST, MEMBERS, STRANGER, WITNESS, Reader
from harness.readers.rules import End, Gift
from harness.readers.turn import EDITORS, FOLDER_NAMES, MANAGERS, Impossible, Turn, steps
from harness.web_api import Json, link_prefix

THE_GROUP = f"group/{GROUP}"
ROLES = ("viewer", "viewer", "editor", "editor", "editor", "manager", "manager")
# Each one costs a request in every step.
LINK_COUNT_MAX = 4
TEAM_COUNT_MAX = 2


def is_shareable(spot: Spot) -> bool:
    return bool(spot.top) or spot.path != "/"


def meant_by(turn: Turn, who: str) -> set[str]:
    return set(turn.world.people.in_group) if who == THE_GROUP else {who}


def namespace_of(turn: Turn, spot: Spot) -> str:
    """Makes a folder a shared one, as the web app does before it changes its members."""
    if spot.is_namespace:
        return spot.ns
    response = spot.reader.web.post("/shares", {"path": spot.path} | ({"ns": spot.top} if spot.top else {}))
    if response.status != 200:
        raise Impossible
    return str(response.json()["ns"])


def grants_of(spot: Spot) -> list[str]:
    grants = spot.reader.ask("/access", ns=spot.ns).get("grants", []) if spot.is_namespace else []
    return sorted(grant["who"] for grant in grants)


def give(turn: Turn, spot: Spot, who: str) -> None:
    readers = meant_by(turn, who)
    turn.concerned |= readers
    turn.claim.gifts.append(Gift(turn.shown(spot), readers))
    atlas, spaces = turn.world.atlas, {root: ns for ns, root in turn.world.observer.roots.items()}
    team = spaces.get(atlas.chain(spot.place)[-1]) if atlas.is_teams(spot.place) else None
    # A team's manager also shares what is closed to them.
    if spot.place in atlas.closed and team and spot.reader.ask("/entry", ns=team, path="/").get("role") in MANAGERS:
        inside = {write for place, write in atlas.current.items() if spot.place in atlas.open_chain(place)}
        turn.claim.gifts.append(Gift(inside, readers))
    # The new role may be a lesser one.
    turn.claim.narrows = True


def give_teams_past(turn: Turn, readers: set[str], given: Set[str] = frozenset()) -> None:
    """A team's editors read the past of its folder, and of the closed ones in it that they edit or are `given`."""
    world, atlas = turn.world, turn.world.atlas
    spaces = {root: ns for ns, root in world.observer.roots.items() if atlas.is_teams(root)}
    for person in world.people.persons:
        if person.name in readers - {GUEST}:
            edited = {
                root for root, ns in spaces.items() if person.ask("/entry", ns=ns, path="/").get("role") in EDITORS
            }
            for root in (root for root in edited | given if atlas.chain(root)[-1] in edited):
                turn.claim.gifts.append(Gift(atlas.past_below(root), {person.name}, with_past=True))


def share(turn: Turn) -> None:
    is_closing = turn.claim.operation == "share and close"
    with_history = turn.claim.operation == "share with history"
    takes_files = turn.how in ("share", "POST /links") and turn.claim.operation == "share"

    def fits(spot: Spot) -> bool:
        if turn.how == "access grant":
            return spot.is_namespace and is_shareable(spot)
        return is_shareable(spot) and (turn.how != "POST /links" if spot.is_folder else takes_files)

    spot = turn.pick(fits, MANAGERS)
    who = turn.one_of([who for who in (*MEMBERS, GUEST, *[THE_GROUP] * spot.is_folder) if who != spot.reader.name])
    role = turn.one_of([role for role in ROLES if spot.is_folder or role != "manager"])
    turn.say(turn.name(spot), who, role)
    give(turn, spot, who)
    if with_history:
        past, traces = turn.world.atlas.past_below(spot.place), turn.world.atlas.ever_below(spot.place)
        turn.claim.gifts.append(Gift(past, meant_by(turn, who), with_past=True, traces=traces))
    match turn.how:
        case "share":
            options = ["--only"] * is_closing + ["--history"] * with_history
            turn.run(spot.reader, spot.top, spot.path, who, "--role", role, *options)
        case "access grant":
            turn.run(spot.reader, spot.ns, role, who)
        case "POST /links":
            turn.call(spot.reader, {"ns": spot.top, "path": spot.path, "role": role, "with": who})
        case _:
            more = {"closed": True} if is_closing else {"with_history": with_history}
            turn.call(spot.reader, {"ns": namespace_of(turn, spot), "changes": [{"who": who, "role": role}], **more})
    if turn.world.atlas.is_teams(spot.place):
        give_teams_past(turn, meant_by(turn, who), {spot.place} if role in EDITORS else set())
    if is_closing:
        end_inherited(turn, spot)


def end_inherited(turn: Turn, spot: Spot) -> None:
    """A closed folder opens only to its owner and to those whom it names."""
    turn.claim.narrows = True
    ns = spot.reader.ask("/entry", ns=spot.top, path=spot.path).get("ns")
    if access := ns and spot.reader.ask("/access", ns=ns):
        named = {name for grant in access["grants"] for name in meant_by(turn, grant["who"])}
        persons = {person.name for person in turn.world.people.persons}
        turn.claim.ends.append(End(persons - named - {access["owner"]}, {spot.place}))


def close_or_open(turn: Turn) -> None:
    atlas, is_closing = turn.world.atlas, turn.claim.operation == "close"

    def fits(spot: Spot) -> bool:
        is_inner = spot.is_folder and spot.place in atlas.parents
        return is_inner and (spot.place in atlas.closed) != is_closing and (turn.is_route or spot.is_namespace)

    spot = turn.pick(fits, MANAGERS)
    turn.say(turn.name(spot))
    turn.concerned.add(spot.reader.name)
    if turn.is_route:
        turn.call(spot.reader, {"ns": namespace_of(turn, spot), "changes": [], "closed": is_closing})
    else:
        turn.run(spot.reader, spot.ns)
    if is_closing:
        end_inherited(turn, spot)
    else:
        turn.claim.gifts.append(Gift(turn.shown(spot), places={atlas.parents[spot.place]}))
        # An ACL in a closed folder counts once that is open.
        turn.claim.gifts.append(Gift(turn.shown(spot) & {*atlas.published.values()}, {STRANGER}))


def end(turn: Turn, spot: Spot, readers: set[str], places: set[str]) -> None:
    """It spares the owner, and what the readers have through the group or a folder further out."""
    world = turn.world
    atlas, sights = world.atlas, world.judge.sights
    turn.concerned |= readers
    turn.claim.narrows = True
    turn.claim.abandons = atlas.is_teams(spot.place)
    outer = {place for place in atlas.open_chain(spot.place) if place != spot.place}
    for reader in sorted(readers - {atlas.owners[spot.place]}):
        if not outer & sights[reader].places:
            by_group = sights[WITNESS].places if reader in world.people.in_group else set()
            links = {link.name for link in world.people.links if link.maker == reader and link.target in places}
            turn.claim.ends.append(End({reader, *links}, places - by_group))


def unshare(turn: Turn) -> None:
    """It ends everything at and below a path."""
    spot = turn.pick(lambda spot: spot.is_namespace and is_shareable(spot), MANAGERS)
    who = turn.one_of([who for who in grants_of(spot) if who != THE_GROUP])
    places, people = turn.world.atlas.below(spot.place), turn.world.people
    if turn.world.atlas.owners[spot.place] == spot.reader.name and not turn.is_route and turn.chance(0.3):
        turn.say(turn.name(spot), "from everybody")
        end(turn, spot, {person.name for person in people.persons}, places)
        turn.claim.ends.append(End({link.name for link in people.links if link.target in places}, places))
        turn.run(spot.reader, spot.top, spot.path)
    else:
        turn.say(turn.name(spot), who)
        end(turn, spot, {who}, places)
        if turn.is_route:
            left = turn.call(spot.reader, ns=spot.top, path=spot.path, who=who)
            turn.claim.is_done &= not (left.get("remaining") or left.get("unknown"))
        else:
            turn.run(spot.reader, spot.top, spot.path, who)


def revoke(turn: Turn) -> None:
    """It ends one grant. If that is the membership of a team, all that was given to the member there goes with it."""
    atlas = turn.world.atlas
    spot = turn.pick(lambda spot: spot.is_namespace and is_shareable(spot), MANAGERS)
    reader = spot.reader
    is_leaving = turn.how in ("shared leave", "DELETE /shared/{ns}")
    who = turn.one_of([who for who in grants_of(spot) if not is_leaving or who in MEMBERS])
    turn.say(turn.name(spot), who)
    if who == THE_GROUP:
        turn.concerned |= meant_by(turn, who)
        turn.claim.narrows = True
        turn.claim.abandons = atlas.is_teams(spot.place)
        if not any(WITNESS in atlas.readers[place] for place in [*atlas.open_chain(spot.place)][1:]):
            turn.claim.ends.append(End({WITNESS}, {spot.place}))
    elif atlas.is_teams(spot.place) and spot.place not in atlas.parents:
        end(turn, spot, {who}, {spot.place} if who in atlas.outsiders[spot.place] else atlas.below(spot.place))
    else:
        person = next(person for person in turn.world.people.persons if person.name == who)
        singly = {file["item"] for file in person.ask("/shared")["files"]}
        places = {other.place for other in turn.world.spots(reader) if other.ns == spot.ns}
        end(turn, spot, {who}, places - singly)
    if is_leaving:
        reader = next(member for member in turn.world.people.members if member.name == who)
        turn.claim.actor = who
    match turn.how:
        case "access revoke":
            turn.run(reader, spot.ns, who)
        case "shared leave":
            turn.run(reader, "", f"id:{spot.ns}")
        case "DELETE /shared/{ns}":
            turn.call(reader, key=spot.ns)
        case _:
            turn.call(reader, {"ns": spot.ns, "changes": [{"who": who, "role": None}]})


def add_to_files(turn: Turn) -> None:
    bucket = turn.world.people.bucket
    spot = turn.pick(lambda spot: spot.top not in ("", bucket) and spot.path == "/" and spot.reader.home)
    taken = {other.path for other in turn.world.spots(spot.reader) if not other.top}
    path = turn.one_of([f"/{name}" for name in (*FOLDER_NAMES, "d") if f"/{name}" not in taken])
    turn.say(turn.name(spot), "at", path)
    if turn.is_route:
        turn.call(spot.reader, {"path": path, "shared": spot.ns})
    else:
        turn.run(spot.reader, "", f"id:{spot.ns}", path)


def link(turn: Turn) -> None:
    people = turn.world.people
    if sum(bool(turn.world.judge.sights[link.name].places) for link in people.links) >= LINK_COUNT_MAX:
        raise Impossible
    spot = turn.pick(is_shareable, MANAGERS)
    role = turn.one_of(("viewer", "editor")) if spot.is_folder else "viewer"
    name = f"link{len(people.links) + 1}"
    turn.say(turn.name(spot), role, "as", name)
    turn.claim.gifts.append(Gift(turn.shown(spot), {name}))
    made: Json
    if turn.is_route:
        made = turn.call(spot.reader, {"ns": spot.top, "path": spot.path, "role": role})
    elif result := turn.run(spot.reader, spot.top, spot.path, "--role", role, "-o", "json"):
        made = next(row for row in spot.reader.ask("/links")["links"] if row["id"] == result.json()["link_str"])
    if turn.claim.is_done:
        prefix, maker = link_prefix(made["url"]), spot.reader.name
        people.links.append(Reader(name, people.browser(), None, "", prefix, made["id"], maker, spot.place))


def remove_link(turn: Turn) -> None:
    world = turn.world
    link = turn.one_of([link for link in world.people.links if world.judge.sights[link.name].places])
    maker = next(person for person in world.people.persons if person.name == link.maker)
    turn.claim.actor = maker.name
    turn.places.add(link.target)
    turn.concerned.add(link.name)
    turn.say(link.name)
    turn.claim.ends.append(End({link.name}, world.atlas.live))
    turn.claim.abandons = any(world.atlas.readers[place] == {link.name} for place in world.atlas.live)
    if turn.is_route:
        turn.call(maker, key=link.link)
    else:
        turn.run(maker, "", link.link)


def change_group(turn: Turn) -> None:
    world, is_joining = turn.world, turn.claim.operation == "join the group"
    people, witnessed = world.people, world.judge.sights[WITNESS]
    manager, *others = people.members
    member = turn.one_of([member for member in others if (member.name in people.in_group) != is_joining])
    turn.claim.actor = manager.name
    turn.concerned.add(member.name)
    turn.places |= witnessed.places
    turn.say(member.name)
    if is_joining:
        turn.claim.gifts.append(Gift(witnessed.current, {member.name}, traces={it.write for it in witnessed.seen}))
    else:
        turn.claim.abandons = turn.claim.narrows = True
        for ns, root in world.observer.roots.items():
            reasons = member.ask("/access/why", ns=ns, who=member.name) if root in witnessed.places else {}
            if {reason["who"] for reason in reasons.get("reasons", [])} == {THE_GROUP}:
                turn.claim.ends.append(End({member.name}, {root}))
    if turn.is_route:
        turn.call(manager, {"add" if is_joining else "remove": [member.name]}, key=GROUP)
    else:
        turn.run(manager, "", GROUP, member.name)
    if turn.claim.is_done:
        people.in_group ^= {member.name}
    if is_joining:
        give_teams_past(turn, {member.name})


def create_team(turn: Turn) -> None:
    people = turn.world.people
    if len(people.teams) >= TEAM_COUNT_MAX:
        raise Impossible
    name = turn.one_of([name for name in FOLDER_NAMES if name not in people.teams])
    chosen = turn.random.sample(MEMBERS, 3)
    roles = ("manager", turn.one_of(("manager", "editor")), turn.one_of(("editor", "viewer")))
    options = [word for who, role in zip(chosen, roles, strict=True) for word in (f"--{role}", who)]
    turn.claim.actor = "administrator"
    turn.concerned |= set(chosen)
    turn.say(name, *options)
    people.cluster.admin(*turn.how.split(), name, *options)
    people.teams.append(name)


STEPS = [
    *steps("share", share, {"POST /access": 8, "share": 1.5, "access grant": 0.5, "POST /links": 0.7}),
    *steps("share with history", share, {"POST /access": 0.7, "share": 0.7}),
    *steps("share and close", share, {"POST /access": 2, "share": 1.5}),
    *steps("close", close_or_open, {"POST /access": 3, "access close": 0.5}),
    *steps("open", close_or_open, {"POST /access": 0.5, "access open": 0.2}),
    *steps("unshare", unshare, {"unshare": 2, "DELETE /routes": 1}),
    *steps(
        "revoke", revoke, {"POST /access": 3, "access revoke": 0.5, "DELETE /shared/{ns}": 0.4, "shared leave": 0.2}
    ),
    *steps("add to my files", add_to_files, {"POST /changes mount": 4, "shared add": 0.5}),
    *steps("link", link, {"POST /links": 2, "link create": 0.5}),
    *steps("remove a link", remove_link, {"DELETE /links/{id}": 0.5, "link remove": 0.3}),
    *steps("join the group", change_group, {"POST /groups/{name}": 0.7, "group add": 0.3}),
    *steps("leave the group", change_group, {"POST /groups/{name}": 0.7, "group remove": 0.3}),
    *steps("create a team", create_team, {"admin team create": 0.7}),
]
