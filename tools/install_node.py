"""Installs Node.js from conda-forge, for a system without a recent one: `install_node.py VERSION DIRECTORY`."""

import asyncio
import sys
from pathlib import Path

from rattler import Gateway, VirtualPackage, install, solve  # type: ignore[import-not-found]


async def install_node(version: str, directory: Path) -> None:
    gateway = Gateway(cache_dir=directory / "index")
    records = await solve(["conda-forge"], [f"nodejs={version}"], gateway, virtual_packages=VirtualPackage.detect())
    await install(records, directory / "prefix", cache_dir=directory / "packages", show_progress=False)


if __name__ == "__main__":
    asyncio.run(install_node(sys.argv[1], Path(sys.argv[2])))
