"""What the end-to-end tests and the benchmarks share: programs, clusters, waiting and networks."""

from harness.cluster import Cluster
from harness.programs import ROOT, Process, Program, Result, Sandbox, binary
from harness.waiting import eventually

__all__ = ["ROOT", "Cluster", "Process", "Program", "Result", "Sandbox", "binary", "eventually"]
