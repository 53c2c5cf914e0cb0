"""Real proxies. Start them only in a private network, since they listen on every address."""

from collections.abc import Callable
from pathlib import Path

from harness.network import machine_network
from harness.programs import Process, Program, Sandbox
from harness.waiting import eventually

PROXY_PORT = 3128


def start_nginx(sandbox: Sandbox, site: str, port: int = 443) -> None:
    paths = "".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "scgi", "uwsgi"))
    main = f"daemon off; master_process off; pid nginx.pid; events {{}} http {{ access_log off; {paths} {site} }}"
    (sandbox.directory / "nginx.conf").write_text(main)
    _unpack(sandbox, "nginx", "usr/sbin/nginx").spawn("-p", sandbox.directory, "-c", "nginx.conf")
    _wait_for_port(sandbox, port)


def start_caddy(sandbox: Sandbox, site: str, port: int = 443) -> None:
    (sandbox.directory / "Caddyfile").write_text("{\nadmin off\nauto_https off\nocsp_stapling off\n}\n" + site)
    _unpack(sandbox, "caddy", "usr/bin/caddy").with_env(XDG_DATA_HOME=sandbox.directory).spawn("run")
    _wait_for_port(sandbox, port)


def start_tinyproxy(sandbox: Sandbox, wrap: Callable[[Program], Program], *settings: str) -> Process:
    """Starts a forward proxy for port 443."""
    lines = [f"Port {PROXY_PORT}", "ConnectPort 443", *settings, ""]
    (sandbox.directory / "tinyproxy.conf").write_text("\n".join(lines))
    proxy = wrap(_unpack(sandbox, "tinyproxy-bin", "usr/bin/tinyproxy")).spawn("-d", "-c", "tinyproxy.conf")
    _wait_for_port(sandbox, PROXY_PORT)
    return proxy


def _unpack(sandbox: Sandbox, package: str, program: str) -> Program:
    """Debian's package is only unpacked, since installing it would start a server."""
    with machine_network():
        sandbox.run("apt-get", "download", package)
    root = Path(sandbox.directory, f"{package}-package")
    sandbox.run("dpkg", "--extract", *sandbox.directory.glob(f"{package}_*.deb"), root)
    return sandbox.program(root / program)


def _wait_for_port(sandbox: Sandbox, port: int) -> None:
    assert eventually(lambda: f":{port} " in sandbox.run("ss", "-Hltn")), "the proxy listens"
