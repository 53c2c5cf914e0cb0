"""Runs the checks and tests, and remembers what has passed (CONTRIBUTING.md)."""
