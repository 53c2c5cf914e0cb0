"""Builds and runs the tests of one crate with the libraries of the whole workspace: `crate_tests.py CRATE [OPTIONS…]`.

Cargo unifies features among the selected packages, so selecting one alone would compile its libraries again. But
`--workspace --lib` would build the tests of every library. The packages that have only programs supply the features.
"""

import json
import os
import subprocess
import sys
from collections.abc import Mapping, Sequence
from typing import Any

Package = Mapping[str, Any]


def has_library(package: Package) -> bool:
    return any(target["kind"] == ["lib"] for target in package["targets"])


def selection(crate: Package, workspace: Sequence[Package]) -> list[str]:
    """Cargo's options for the crate's test programs."""
    tested = [target for target in crate["targets"] if target["test"] and not target.get("required-features")]
    targets = ["--lib" if it["kind"] == ["lib"] else f"--{it['kind'][0]}={it['name']}" for it in tested]
    if not has_library(crate):
        return ["--workspace", *targets]
    packages = [crate, *(package for package in workspace if not has_library(package))]
    # Our crates also enable features of each other. Cargo takes only those of packages within one step.
    near = {it["name"] for package in packages for it in (package, *package["dependencies"])}
    own = [it for package in workspace for it in package["dependencies"] if "path" in it and it["name"] in near]
    features = {f"--features={it['name']}/{feature}" for it in own for feature in it["features"]}
    return [*(f"--package={package['name']}" for package in packages), *sorted(features), *targets]


def main(name: str = "", *arguments: str) -> None:
    workspace = json.loads(subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version=1"]))[
        "packages"
    ]
    crates = {package["name"]: package for package in workspace}
    if name not in crates:
        sys.exit(f"name a crate, as in `make t CRATE=tree ARGS=rename`: {', '.join(sorted(crates))}")
    os.execvp("cargo", ["cargo", "test", "--locked", *selection(crates[name], workspace), *arguments])


if __name__ == "__main__":
    main(*sys.argv[1:])
