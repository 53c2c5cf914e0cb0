"""Real S3 clients, each set up for one gateway and for nothing else."""

import os
import sys
from pathlib import Path

from harness.programs import Program, Sandbox
from harness.s3 import REGION, Gateway


def with_gateway(program: Program, gateway: Gateway) -> Program:
    """Sets the variables that AWS's tools and most others read."""
    config = program.sandbox.directory / "aws.conf"
    config.write_text(f"[default]\ns3 =\n    addressing_style = {gateway.style}\n")
    if gateway.authority:
        program = program.with_env(SSL_CERT_FILE=gateway.authority, CURL_CA_BUNDLE=gateway.authority)
    return program.with_env(
        AWS_ENDPOINT_URL=gateway.url,
        AWS_DEFAULT_REGION=REGION,
        AWS_ACCESS_KEY_ID=gateway.key.access_key,
        AWS_SECRET_ACCESS_KEY=gateway.key.secret_key,
        AWS_CONFIG_FILE=config,
        AWS_SHARED_CREDENTIALS_FILE=os.devnull,
    )


def aws_cli(sandbox: Sandbox, gateway: Gateway, path: Path | None = None) -> Program:
    aws = with_gateway(sandbox.program(path or Path(sys.executable).with_name("aws")), gateway)
    # Only for this client: rclone rejects the variable.
    return aws.with_env(AWS_CA_BUNDLE=gateway.authority) if gateway.authority else aws


def rclone_cli(sandbox: Sandbox, gateway: Gateway) -> Program:
    """The remote is called `cs`."""
    config = sandbox.directory / "rclone.conf"
    config.write_text(
        f"[cs]\ntype = s3\nprovider = Other\nenv_auth = true\nendpoint = {gateway.url}\n"
        f"force_path_style = {str(gateway.style == 'path').lower()}\n"
    )
    return with_gateway(sandbox.program("rclone", "--config", config), gateway)


def restic_cli(sandbox: Sandbox, gateway: Gateway, bucket: str) -> Program:
    lookup = "path" if gateway.style == "path" else "dns"
    restic = with_gateway(sandbox.program("restic", "-q", "-o", f"s3.bucket-lookup={lookup}"), gateway)
    return restic.with_env(RESTIC_REPOSITORY=f"s3:{gateway.url}/{bucket}", RESTIC_PASSWORD="x")


def s3cmd_cli(sandbox: Sandbox, gateway: Gateway) -> Program:
    settings = {
        "access_key": gateway.key.access_key,
        "secret_key": gateway.key.secret_key,
        "host_base": gateway.host,
        "host_bucket": gateway.host if gateway.style == "path" else f"%(bucket)s.{gateway.host}",
        "use_https": bool(gateway.authority),
        "ca_certs_file": gateway.authority or "",
    }
    config = sandbox.directory / "s3cfg"
    config.write_text("[default]\n" + "".join(f"{name} = {value}\n" for name, value in settings.items()))
    return sandbox.program("s3cmd", "-qc", config)
