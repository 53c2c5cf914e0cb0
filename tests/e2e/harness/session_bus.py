"""A desktop's D-Bus session bus."""

from harness.programs import Sandbox
from harness.trees import write
from harness.waiting import eventually


def start_bus(sandbox: Sandbox) -> str:
    """Starts a bus that can start no services, and returns its address."""
    socket = sandbox.directory / "bus"
    config = f"""<busconfig><type>session</type><listen>unix:path={socket}</listen><policy context="default">
        <allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>"""
    sandbox.program("dbus-daemon").spawn("--config-file", write(socket.with_suffix(".conf"), config), "--nofork")
    eventually(socket.is_socket)
    return f"unix:path={socket}"
