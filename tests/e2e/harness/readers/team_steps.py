"""What administrators and managers do to a team folder as a whole."""

from harness.readers.access_steps import end, give, give_teams_past, grants_of
from harness.readers.observer import Spot
from harness.readers.people import MEMBERS
from harness.readers.rules import Gift
from harness.readers.turn import FOLDER_NAMES, MANAGERS, Impossible, Turn, steps

TEAM_COUNT_MAX = 2


def pick_team(turn: Turn, roles: tuple[str, ...] = ()) -> Spot:
    atlas = turn.world.atlas
    return turn.pick(lambda spot: atlas.is_teams(spot.place) and spot.place not in atlas.parents, roles)


def administer(turn: Turn, spot: Spot, command: str, *options: str) -> None:
    turn.claim.actor = "administrator"
    turn.concerned |= turn.world.people.names
    turn.world.people.cluster.admin("admin", "team", command, turn.world.atlas.owners[spot.place], *options)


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


def rename_team(turn: Turn) -> None:
    """Nobody gains or loses anything by it."""
    people, spot = turn.world.people, pick_team(turn)
    name = turn.one_of([name for name in FOLDER_NAMES if name not in people.teams])
    turn.say(turn.name(spot), "to", name)
    administer(turn, spot, "rename", name)
    people.teams = [team["name"] for team in people.cluster.admin.json("admin", "team", "list")]


def set_member(turn: Turn) -> None:
    spot, who, role = pick_team(turn), turn.one_of(MEMBERS), turn.one_of(("viewer", "editor", "manager"))
    turn.say(turn.name(spot), who, role)
    give(turn, spot, who)
    administer(turn, spot, "set", f"--{role}", who)
    give_teams_past(turn, {who}, {spot.place} if role != "viewer" else set())


def remove_member(turn: Turn) -> None:
    atlas, spot = turn.world.atlas, pick_team(turn, MANAGERS)
    who = turn.one_of([who for who in grants_of(spot) if who in MEMBERS])
    turn.say(turn.name(spot), who)
    end(turn, spot, {who}, {spot.place} if who in atlas.outsiders[spot.place] else atlas.below(spot.place))
    administer(turn, spot, "set", "--remove", who)


def archive_or_delete(turn: Turn) -> None:
    """Nobody opens a deleted one, and afterwards everybody must read what they read before."""
    world, spot, command = turn.world, pick_team(turn), turn.how.split()[-1]
    turn.say(turn.name(spot))
    if command == "archive":
        administer(turn, spot, "archive")
        response = spot.reader.web.request("PUT", spot.reader.address("/content", ns=spot.ns, path="/late"), b"")
        assert response.status == 403, response
    else:
        administer(turn, spot, "delete", "--yes")
        inside = world.atlas.below(spot.place)
        for ns in (ns for ns, root in world.observer.roots.items() if root in inside):
            assert not any(person.ask("/entries", ns=ns, path="/") for person in world.people.persons), ns
        links = (link for link in world.people.links if link.target in inside)
        assert not any(link.ask("/entry", path="/") for link in links)
    administer(turn, spot, "restore")


def decide_on_editors(turn: Turn) -> None:
    """Allowing their links again brings none back."""
    spot, are_allowed = pick_team(turn, MANAGERS), turn.chance(0.6)
    turn.say(turn.name(spot), are_allowed)
    turn.concerned |= {link.name for link in turn.world.people.links}
    turn.claim.narrows = turn.claim.abandons = True
    if turn.is_route:
        turn.call(spot.reader, {"team": spot.ns, "are_allowed": are_allowed})
    else:
        turn.run(spot.reader, spot.ns, "/", "allowed" if are_allowed else "forbidden")


def adopt_link(turn: Turn) -> None:
    world = turn.world
    paused = [link for link in world.people.links if not world.judge.sights[link.name].places]
    link = turn.one_of([link for link in paused if world.atlas.is_teams(link.target)])
    spot = turn.pick(lambda spot: spot.place == link.target, MANAGERS)
    turn.say(link.name)
    turn.concerned.add(link.name)
    turn.claim.gifts.append(Gift(turn.shown(spot), {link.name}))
    if result := turn.run(spot.reader, "", link.link, "-o", "json"):
        link.link, link.maker = result.json()["link_str"], spot.reader.name


STEPS = [
    *steps("create a team", create_team, {"admin team create": 0.7}),
    *steps("rename a team", rename_team, {"admin team rename": 0.2}),
    *steps("set a team's member", set_member, {"admin team set": 0.4}),
    *steps("remove a team's member", remove_member, {"admin team set": 0.2}),
    *steps("archive and restore a team", archive_or_delete, {"admin team archive": 0.1}),
    *steps("delete and restore a team", archive_or_delete, {"admin team delete": 0.1, "admin team restore": 0.1}),
    *steps("decide on editors' links", decide_on_editors, {"link editors": 0.1, "PUT /editor-links": 0.1}),
    *steps("adopt a link", adopt_link, {"link adopt": 1}),
]
