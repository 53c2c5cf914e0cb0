"""Turns a stored history into a verdict per claim. It needs no cluster."""

import json
import math
import re
import subprocess
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from chaos.history import History, Operation
from harness import binary

# The value of a key that was never written, or was deleted or revoked.
ABSENT = "absent"
FINISHED = ("run", "the run reached its end")
SURVEYED = ("I-ACK", "the native clients' files can be read back at the end")


@dataclass
class Violation:
    text: str
    # The fewest operations that show it.
    witness: list[Operation]
    # When it was seen; None if only at the end.
    time: float | None


@dataclass
class Verdict:
    invariant: str
    claim: str
    exercised: int = 0
    violations: list[Violation] = field(default_factory=list)

    @property
    def color(self) -> str:
        return "red" if self.violations else "green" if self.exercised else "grey"

    def judge(self, text: str, witness: list[Operation]) -> None:
        """An empty witness means that the claim held."""
        self.exercised += 1
        if witness:
            self.violations.append(Violation(text, witness, witness[-1].end))


class Register:
    """The operations on one key."""

    def __init__(self, operations: list[Operation]) -> None:
        self.writes = [each for each in operations if each.action == "write"]
        self.reads = [each for each in operations if each.action != "write" and each.outcome == "ok"]
        self._proofs = [self._proof(write) for write in self.writes]

    def _proof(self, write: Operation) -> Operation | None:
        """The first operation by whose end the write had certainly taken effect."""
        is_unique = write.value != ABSENT and sum(other.value == write.value for other in self.writes) == 1
        proofs = [read for read in self.reads if is_unique and read.value == write.value]
        return min(proofs + [write] * (write.outcome == "ok"), key=lambda each: each.end, default=None)

    def refute(self, read: Operation) -> list[Operation]:
        """Nothing if the read may return its value, the read alone if nobody wrote that, or else what replaced it."""
        proven = list(zip(self.writes, self._proofs, strict=True))
        sources = [(write, proof) for write, proof in proven if write.value == read.value and write.start <= read.end]
        if not sources and read.value != ABSENT:
            return [read]
        source, shown = max(sources, key=lambda pair: pair[1].end if pair[1] else math.inf, default=(None, None))
        latest = shown.end if shown else math.inf if source else -math.inf
        for write, proof in proven:
            if proof and latest < write.start and proof.end < read.start:
                return list({id(each): each for each in (source, shown, write, proof, read) if each}.values())
        return []


def by_key(operations: list[Operation]) -> list[list[Operation]]:
    groups = defaultdict(list)
    for operation in operations:
        groups[operation.key].append(operation)
    return list(groups.values())


def check_files(operations: list[Operation], kept: Verdict, *, fresh: Verdict, whole: Verdict) -> None:
    for group in by_key(operations):
        register = Register(group)
        for read in register.reads:
            witness, found = register.refute(read), f"{read.key} was {read.value} at {read.via}"
            whole.judge(f"{found}, which nobody wrote", witness if len(witness) == 1 else [])
            verdict = kept if read.action == "survey" else fresh
            verdict.judge(f"{found}, although a later write had finished", witness if len(witness) > 1 else [])
        for survey in (each for each in group if each.action == "survey" and each.outcome != "ok"):
            kept.judge(f"{survey.key} cannot be read at {survey.via}: {survey.note}", [survey])


def check_protocol(name: str, operations: list[Operation]) -> list[Verdict]:
    kept = Verdict("I-ACK", f"{name}: every acknowledged file is there at the end")
    fresh = Verdict("I-LIN", f"{name}: no node returns a replaced file")
    whole = Verdict("I-READ", f"{name}: a read returns what was written, or an error")
    check_files(operations, kept, fresh=fresh, whole=whole)
    return [kept, fresh, whole]


def check_sync(operations: list[Operation]) -> list[Verdict]:
    kept = Verdict("I-SYNC", "both devices end with the last version of every file")
    whole = Verdict("I-SYNC", "no device has a file or a version that nobody saved")
    check_files(operations, kept, fresh=kept, whole=whole)
    return [kept, whole]


def check_sharing(operations: list[Operation]) -> list[Verdict]:
    verdict = Verdict("I-ACL", "web: no member or link guest reads after a revocation")
    for register in map(Register, by_key(operations)):
        for read in register.reads:
            if read.value == ABSENT:
                verdict.exercised += 1
            elif witness := register.refute(read):
                verdict.judge(f"{read.key} still had access at {read.via}", witness)
    return [verdict]


def check_editors(operations: list[Operation]) -> list[Verdict]:
    verdict = Verdict("I-DOC", "the file has each acknowledged edit, and none twice")
    for survey in (each for each in operations if each.action == "survey"):
        if survey.outcome != "ok":
            verdict.judge(f"{survey.key} cannot be read: {survey.note}", [survey])
            continue
        counts = Counter(survey.value.split())
        for edit in (each for each in operations if each.action == "write" and each.start < survey.start):
            count = counts.pop(edit.value, 0)
            is_right = count == 1 or (count == 0 and edit.outcome != "ok")
            verdict.judge(f"{edit.value} is in the file {count} times", [] if is_right else [edit, survey])
        for word in counts:
            verdict.judge(f"nobody typed {word}", [survey])
    return [verdict]


def named_by(text: str, operations: list[Operation]) -> list[Operation]:
    """The native operations that a violation names, and the first to report each journal position that it names."""
    named = [each for each in operations if each.key in text]
    for position in re.findall(r"(?:position|but) (\d+)", text):
        reports = (each for each in operations if each.note == f"at position {position}")
        if (first := min(reports, key=lambda each: each.end, default=None)) and first not in named:
            named.append(first)
    return sorted(named, key=lambda each: each.start)


def check_native(history: History, file: Path) -> Iterator[Verdict]:
    """Runs the oracle's checkers, and adds the operations to the history."""
    done = subprocess.run([binary("chaos"), "judge", file], capture_output=True, text=True, check=False)
    if done.returncode:
        raise ValueError(f"{file.name} is damaged, or from another build: {done.stderr.strip()}")
    judged = json.loads(done.stdout)
    origin = judged["started_ms"] / 1000 - history.header.started
    operations = [
        Operation("native", start=origin + each.pop("start_ms") / 1000, end=origin + each.pop("end_ms") / 1000, **each)
        for each in judged["operations"]
    ]
    history.operations += operations
    yield Verdict(*SURVEYED, 1, [Violation(text, [], None) for text in judged["survey_failures"]])
    for verdict in judged["verdicts"]:
        violations: list[Violation] = []
        for text in verdict.pop("violations"):
            violations.append(Violation(text, named_by(text, operations) if len(violations) < 100 else [], None))
        yield Verdict(**verdict, violations=violations)


CHECKS = {
    "s3": lambda operations: check_protocol("S3", operations),
    "web": lambda operations: check_protocol("web", operations),
    "webdav": lambda operations: check_protocol("WebDAV", operations),
    "sync": check_sync,
    "sharing": check_sharing,
    "editors": check_editors,
}


def check(history: History, directory: Path) -> list[Verdict]:
    found = [verdict for file in sorted(directory.glob("native*.bin")) for verdict in check_native(history, file)]
    for name in CHECKS.keys() & history.header.planned.keys():
        found += CHECKS[name]([each for each in history.operations if each.workload == name])
    for seen in history.observations:
        violations = [Violation(text, [], seen.time) for text in seen.problems]
        found.append(Verdict(seen.invariant, seen.claim, seen.count, violations))
    merged: dict[tuple[str, str], Verdict] = {}
    for each in found:
        verdict = merged.setdefault((each.invariant, each.claim), Verdict(each.invariant, each.claim))
        verdict.exercised += each.exercised
        verdict.violations += each.violations
    merged.setdefault(FINISHED, Verdict(*FINISHED, 1, [Violation("it was interrupted: run it again", [], None)]))
    return [merged[key] for key in sorted(merged)]
