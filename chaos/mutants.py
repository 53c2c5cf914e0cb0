"""Planted bugs of different kinds, each with a short run that must find it."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Trial:
    mutant: str
    # A run that fails for another reason has not found the bug.
    invariant: str
    workloads: str
    fault: str
    step_count: int
    outage_seconds: float
    # It decides the cluster's shape.
    scenario: str = "quick"

    def arguments(self) -> list[str]:
        steps = f"--only {self.fault} --steps {self.step_count} --outage {self.outage_seconds}"
        return f"{self.scenario} --workloads {self.workloads} {steps} --mutant {self.mutant}".split()


TRIALS = (
    Trial("skipped-sync", "I-ACK", "cold-files", "power-all", 1, 0.3),
    Trial("stale-read", "I-LIN", "native", "isolate-leader", 2, 6),
    Trial("journal-gap", "I-JRN", "native", "pause", 1, 2),
    Trial("wrong-base", "I-CAS", "native", "pause", 1, 2),
    Trial("duplicate-apply", "I-LIN", "native", "lose-answers", 3, 2),
    Trial("source-unfrozen", "procedures", "web", "move-slot", 1, 0.3),
    Trial("loss-unnoticed", "I-DISK", "cold-files", "flip-bits", 1, 0),
    Trial("cached-group", "I-ACL", "native", "delay", 4, 5),
    Trial("edit-acked-early", "I-DOC", "editors", "power-in-sync", 4, 3),
    Trial("size-only-stamp", "I-SYNC", "sync", "delay", 3, 5),
    Trial("recoding-skipped", "I-HEAL", "cold-files", "widen-profile", 1, 0.3, "reshape"),
    Trial("source-unfrozen", "procedures", "web", "split-partitions", 1, 0.3, "reshape"),
)
