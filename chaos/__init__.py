"""Faults, procedures and workloads on a cluster of real processes (docs/operations/chaos.md)."""
