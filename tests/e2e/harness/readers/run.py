"""A seeded run: it takes steps, records each violation, and tells the history behind it."""

import contextlib
import random
from dataclasses import dataclass
from typing import NamedTuple

from harness.cluster import Cluster
from harness.readers import access_steps, file_steps, past_steps, replica_steps
from harness.readers.file_steps import now
from harness.readers.observer import Reach
from harness.readers.people import WITNESS, People
from harness.readers.rules import Claim, Gift, Violation
from harness.readers.turn import Impossible, Step, Turn, World
from harness.waiting import eventually

STEPS = [*file_steps.STEPS, *past_steps.STEPS, *access_steps.STEPS, *replica_steps.STEPS]
# A run begins with these, so that the others have something to work on.
OPENING = ("create a team", *["make a folder"] * 5, "set up a device")
SWEEP_PERIOD = 60


class Kind(NamedTuple):
    rule: str
    operation: str
    what: str


class Record(NamedTuple):
    text: str
    places: set[str]
    writes: set[int]
    is_done: bool


@dataclass
class Finding:
    first_step: int
    count: int
    # The shortest among the violations of its kind.
    history: list[str]


class Run:
    def __init__(self, cluster: Cluster, seed: int) -> None:
        self.seed, self.world = seed, World(People(cluster))
        self.records: list[Record] = []
        self.findings: dict[Kind, Finding] = {}
        # Each run has a mix of its own, so that a rare series of steps is common in some.
        mix = random.Random(seed)
        factors = {operation: mix.choice((0.3, 1, 1, 3)) for operation in dict.fromkeys(s.operation for s in STEPS)}
        self._weights = [step.weight * factors[step.operation] for step in STEPS]
        self._sweep()

    def play(self, step_count: int) -> "Run":
        """Ends by restoring every trash and opening every past, which shows what was lost."""
        for number in range(1, step_count + 1):
            self._step(number)
            if number % SWEEP_PERIOD == 0 or number == step_count:
                self._sweep()
        world = self.world
        everything = Gift(set(range(world.write_count + 1)), world.people.names, with_past=True)
        opened: set[str] = set()
        while past_steps.restore_everything(world) or (
            world.judge.finish()
            and (past_steps.open_every_past(world, opened) or past_steps.restore_everything(world, is_last_resort=True))
        ):
            turn = self._turn(Claim("restore everything", gifts=[everything], may_hide=True))
            world.observer.has_conflicts = True
            if opened:
                turn.concerned, turn.places = {WITNESS}, set(world.observer.roots.values())
            self._judge(turn)
        self._record(world.judge.finish())
        return self

    def report(self) -> str:
        lines = [record.text for record in self.records]
        lines.append(f"seed {self.seed}: {len(self.records)} steps, {len(self.findings)} kinds of violation")
        for kind, finding in sorted(self.findings.items()):
            lines.append(f"{', '.join(kind)}: {finding.count} times from step {finding.first_step} of seed {self.seed}")
            lines += (f"    {line}" for line in finding.history)
        return "\n".join(lines)

    def _turn(self, claim: Claim, how: str = "", chance: random.Random | None = None) -> Turn:
        return Turn(self.world, chance or random.Random(0), how, claim)

    def _step(self, number: int) -> None:
        # A step's choices do not depend on how many earlier ones have made.
        chance, world = random.Random(f"{self.seed}/{number}"), self.world
        opening = OPENING[number - 1] if number <= len(OPENING) else None
        if opening:
            world.focus = set()
        while True:
            step: Step = chance.choices(STEPS, self._weights)[0]
            if opening in (None, step.operation):
                turn = self._turn(Claim(step.operation), step.how, chance)
                with contextlib.suppress(Impossible):
                    step.take(turn)
                    break
        claim = turn.claim
        words = " ".join(filter(None, turn.words))
        text = f"{number}. {claim.actor}: {step.operation} {words} ({step.how}){'' if claim.is_done else ' FAILED'}"
        self.records.append(Record(text, turn.places, turn.writes, claim.is_done or claim.is_piecemeal))
        if turn.reach != Reach.NOTHING:
            self._judge(turn)
        replica_steps.note_lapses(world)
        written = {place for place, write in world.atlas.current.items() if write in turn.writes}
        world.focus = turn.places | {world.atlas.parents.get(place, place) for place in written}
        # No change may share its millisecond with a moment.
        moment = now()
        eventually(lambda: now() > moment, longest_pause=0.001)
        world.moments.append((moment, world.write_count))

    def _sweep(self) -> None:
        """What only a sweep finds was missed by a shortcut."""
        turn = self._turn(Claim("sweep"))
        turn.reach = Reach.SWEEP
        self._judge(turn)

    def _judge(self, turn: Turn) -> None:
        world = self.world
        world.former |= {(spot.reader.name, spot.place): spot for spot in world.spots()}
        fenced = {write for place, writes in world.atlas.held.items() if world.atlas.fence(place) for write in writes}
        sights = world.observer.observe(turn.reach, turn.claim.actor, turn.concerned, turn.places)
        violations = world.judge.step(turn.claim, sights)
        world.atlas.note(sights)
        turn.afterwards()
        self._record(violations, fenced)

    def _record(self, violations: list[Violation], fenced: set[int] | None = None) -> None:
        atlas, kinds = self.world.atlas, set()
        for violation in violations:
            is_fenced = violation.write in (fenced or ()) if violation.write else atlas.fence(violation.place)
            what = f"{violation.what}{' of a closed folder' if is_fenced else ''}"
            kind, history = Kind(violation.rule, violation.operation, what), self._history(violation)
            finding = self.findings.setdefault(kind, Finding(len(self.records), 0, history))
            finding.history = min(finding.history, history, key=len)
            finding.count += kind not in kinds
            kinds.add(kind)

    def _history(self, violation: Violation) -> list[str]:
        """The steps that were about the write, the files that held it, or the folders around them."""
        atlas = self.world.atlas
        holders = {violation.place, *(place for place, writes in atlas.held.items() if violation.write in writes)}
        homes = {self.world.observer.roots[member.home] for member in self.world.people.members}
        related = {link for place in holders for link in atlas.ever_around[place]} - homes
        writes = {violation.write, *atlas.held.get(violation.place, ())}
        *earlier, last = self.records
        lines = [r.text for r in earlier if r.is_done and (r.places & related or r.writes & writes)]
        spots = (spot for spot in self.world.spots() if spot.place == violation.place)
        where = next((f" at {spot.top and 'ns:'}{spot}" for spot in spots if spot.reader.name == violation.reader), "")
        subject = f"#{violation.write}" if violation.write else "a place"
        return [*lines, last.text, f"=> {violation.reader or 'nobody'} has {subject}{where}"]
