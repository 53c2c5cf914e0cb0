"""The desktop client's archives: Linux runs, on arm64 under emulation, and macOS is linked."""

import os
import platform
import plistlib
import struct
from pathlib import Path

import pytest

from harness import eventually
from harness.devices import Device, agree
from harness.office import Login
from harness.packages import unpacked
from harness.trees import write
from harness.web_api import new_user

pytestmark = pytest.mark.release


@pytest.mark.parametrize(("system", "machine"), [("linux-arm64", "aarch64"), ("linux-x86_64", "x86_64")])
def test_a_linux_package_signs_in_and_syncs(cluster, sandbox, work, system, machine):
    emulator = () if machine == platform.machine() else (f"qemu-{machine}", "-L", f"/usr/{machine}-linux-gnu")
    packaged = Device(sandbox.program(*emulator, unpacked(system, work)), "packaged")
    cluster.up()
    browser = new_user(cluster, "ann")
    assert all(check["good"] for check in packaged.cloudsync.json("doctor", "--filesystem", work))
    other = Device(cluster.acting_as("other"), "other")
    for device in (packaged, other):
        Login(device.cloudsync, cluster.web, "--no-browser").approve(browser)
        write(device.folder / "from" / device.name, os.urandom(1_500_000))
        device.once()
        device.launch()
    assert agree(packaged, other), "files travel both ways"
    (packaged.folder / "from").rename(packaged.folder / "moved")
    write(packaged.folder / "moved/other", "edited")
    assert eventually(lambda: (other.folder / "moved/other").read_bytes() == b"edited"), "changes are noticed"
    assert agree(other, packaged)
    assert packaged.quit()


def test_the_macos_program_is_linked_against_the_system_alone(work):
    program = unpacked("macos-arm64", work).read_bytes()
    magic, processor, _, kind, count = struct.unpack_from("<5I", program)
    assert (magic, processor, kind) == (0xFEEDFACF, 0x0100000C, 2), "it is a Mach-O executable for arm64"
    at, commands, libraries = 32, set(), []
    for _ in range(count):
        command, size, name_at = struct.unpack_from("<3I", program, at)
        commands.add(command)
        if command == 0xC:  # LC_LOAD_DYLIB
            libraries.append(program[at + name_at : at + size].rstrip(b"\0").decode())
        at += size
    assert {0x80000028, 0x1D} <= commands, "it has an entry point and the ad hoc signature that arm64 requires"
    assert all(library.startswith(("/usr/lib/", "/System/Library/")) for library in libraries), libraries
    assert {"libSystem.B.dylib", "CoreServices"} <= {library.rsplit("/", 1)[1] for library in libraries}
    assert 0x1B in commands, "it has the UUID by which macOS remembers its permission for the local network"
    _, size, offset = struct.unpack_from("<2QI", program, program.index(b"__info_plist\0\0\0\0__TEXT", 0, at) + 32)
    identity = plistlib.loads(program[offset : offset + size])
    agent = plistlib.loads((Path(__file__).parent / "../../deploy/desktop/macos/agent.plist.in").read_bytes())
    assert agent["AssociatedBundleIdentifiers"] == [identity["CFBundleIdentifier"]]
    assert "your network" in identity["NSLocalNetworkUsageDescription"]
