"""Faults and procedures. Each begins on a healthy cluster, and must leave one that can heal by itself."""

from chaos.steps import disks, machines, network, procedures
from chaos.steps.base import KINDS, Context, NotNow, StepKind

__all__ = ["KINDS", "Context", "NotNow", "StepKind", "disks", "machines", "network", "procedures"]
