"""The clients of scripts/smoke-edge.sh: edge_clients.py WORK CASE [ARGUMENT…]."""

import http.client
import io
import json
import socket
import ssl
import subprocess
import sys
import time
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

WORK = Path(sys.argv[1])
FILM = (WORK / "media/film").read_bytes()
# The bound of I-ACL for a download in progress.
REVOCATION_SECONDS = 1.0


def address(listener: str) -> str:
    return "https://localhost:" + json.loads((WORK / "edge.json").read_text())[listener].split(":")[1]


def get(url: str, headers: dict[str, str]) -> http.client.HTTPResponse:
    parts = urlsplit(url)
    connection = http.client.HTTPSConnection(parts.netloc, context=ssl.create_default_context(cafile=WORK / "ca.pem"))
    connection.connect()
    # Keeps the kernel from buffering the whole file for a paused reader.
    connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 200_000)
    connection.request("GET", f"{parts.path}?{parts.query}", headers=headers)
    return connection.getresponse()


def s3() -> Any:
    import boto3  # Slow to load, and most cases do not need it.

    key = json.loads((WORK / "key.json").read_text())
    session = boto3.Session(key["access_key"], key["secret_key"], region_name="us-east-1")
    return session.client("s3", endpoint_url=address("s3"), verify=str(WORK / "ca.pem"))


def objects() -> None:
    client, film = s3(), {"Bucket": "cinema", "Key": "a film+é"}
    client.create_bucket(Bucket="cinema")
    client.upload_fileobj(io.BytesIO(FILM), **film)
    assert client.get_object(**film)["Body"].read() == FILM
    assert client.get_object(**film, Range="bytes=8000000-8999999")["Body"].read() == FILM[8_000_000:9_000_000]
    assert client.get_object(**film, PartNumber=2)["Body"].read() == FILM[8 << 20 : 16 << 20]
    assert get(client.generate_presigned_url("get_object", film), {"Range": "bytes=-9"}).read() == FILM[-9:]
    for body in (b"", b"small", FILM[:2_000_000]):
        client.put_object(Bucket="cinema", Key="poster", Body=body)
        assert client.get_object(Bucket="cinema", Key="poster")["Body"].read() == body
    poster = address("s3") + "/cinema/poster"
    public = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::cinema/poster"}
    assert get(poster, {}).status == 403
    client.put_bucket_policy(Bucket="cinema", Policy=json.dumps({"Version": "2012-10-17", "Statement": [public]}))
    assert get(poster, {}).read() == body


def customer_key() -> None:
    client = s3()
    private = {"Bucket": "cinema", "Key": "private", "SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
    client.put_object(**private, Body=FILM[:100_000])
    assert client.get_object(**private)["Body"].read() == FILM[:100_000]


def presign() -> None:
    print(s3().generate_presigned_url("get_object", {"Bucket": "cinema", "Key": "a film+é"}))


def websocket(token: str) -> None:
    parts = urlsplit(address("web"))
    plain = socket.create_connection((parts.hostname, parts.port), timeout=60)
    tls = ssl.create_default_context(cafile=WORK / "ca.pem").wrap_socket(plain, server_hostname="localhost")
    tls.sendall(
        f"GET /api/v1/live HTTP/1.1\r\nHost: {parts.netloc}\r\nAuthorization: Bearer {token}\r\nConnection: Upgrade\r\n"
        f"Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {'A' * 22}==\r\n\r\n".encode()
    )
    assert b" 101 " in tls.recv(4096)
    tls.sendall(b"\x89\x84\0\0\0\0ping")
    while b"\x8a\x04ping" not in (received := tls.recv(4096)):
        assert received, "closed without a pong"


def download_across_command(url: str, token: str, *command: str) -> bytes:
    """Pauses a download of the film while a command runs, and returns the bytes received."""
    response = get(url, {"Authorization": f"Bearer {token}"} if token else {})
    assert response.status == 200, response.status
    subprocess.run(command, check=True)
    time.sleep(REVOCATION_SECONDS)
    try:
        return response.read()
    except http.client.IncompleteRead as error:
        return error.partial


def completes(*arguments: str) -> None:
    assert download_across_command(*arguments) == FILM


def cut_short(*arguments: str) -> None:
    received = download_across_command(*arguments)
    assert len(received) < len(FILM) // 2 and FILM.startswith(received), len(received)


if __name__ == "__main__":
    cases = (objects, customer_key, presign, websocket, completes, cut_short)
    {case.__name__: case for case in cases}[sys.argv[2]](*sys.argv[3:])
