"""Uses the S3 gateway with boto3, and with requests that boto3 would not send."""

# mypy: disable-error-code="import-untyped"

import contextlib
import functools
import http.client
import os
import ssl
import uuid
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import boto3
import botocore.session
from botocore.auth import S3SigV4Auth, S3SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.client import Config
from botocore.credentials import Credentials
from botocore.exceptions import ClientError

from harness.cluster import Cluster
from harness.programs import Program
from harness.waiting import DEADLINE_SECONDS
from harness.web_api import Response

MIB = 1 << 20
REGION = "us-east-1"

# boto3 generates its clients at run time.
Client = Any
Headers = Mapping[str, str]
NO_HEADERS: Headers = {}


@dataclass(frozen=True)
class Key:
    access_key: str
    secret_key: str
    # What `key expire` takes.
    device: str = ""


def create_key(user: Program, name: str = "s3", *options: str) -> Key:
    made = user.json("key", "create", name, *options)
    return Key(made["access_key"], made["secret_key"], str(made["device"]))


@functools.cache
def session() -> Any:
    """It ignores the developer's own configuration. Sharing it saves loading the service model again."""
    unset, empty = (None, None, None, None), (None, None, os.devnull, None)
    variables = {"profile": unset, "config_file": empty, "credentials_file": empty}
    return boto3.Session(botocore_session=botocore.session.Session(variables))


@dataclass(frozen=True)
class Gateway:
    """An endpoint, as the holder of a key uses it."""

    url: str
    key: Key
    # It signed the certificate of an HTTPS endpoint.
    authority: Path | None = None
    # Where the bucket is named: "path" or "virtual".
    style: str = "path"

    @property
    def host(self) -> str:
        return urlsplit(self.url).netloc

    def bucket_url(self, bucket: str) -> str:
        return f"{self.url}/{bucket}" if self.style == "path" else self.url.replace("://", f"://{bucket}.")

    def with_key(self, key: Key) -> "Gateway":
        return replace(self, key=key)

    def client(self, **config: Any) -> Client:
        defaults = {
            "retries": {"max_attempts": 1},
            "s3": {"addressing_style": self.style},
            "signature_version": "s3v4",
            "proxies": {},
        }
        return session().client(
            "s3",
            region_name=REGION,
            endpoint_url=self.url,
            verify=str(self.authority) if self.authority else True,
            aws_access_key_id=self.key.access_key,
            aws_secret_access_key=self.key.secret_key,
            config=Config(**defaults | config),
        )

    def fetch(
        self, url: str, method: str = "GET", headers: Headers = NO_HEADERS, data: bytes | None = None
    ) -> Response:
        """Sends a request as it is, to a URL or a path."""
        parts = urlsplit(url)
        host = parts.netloc or self.host
        connection = (
            http.client.HTTPSConnection(
                host, timeout=DEADLINE_SECONDS, context=ssl.create_default_context(cafile=self.authority)
            )
            if self.authority
            else http.client.HTTPConnection(host, timeout=DEADLINE_SECONDS)
        )
        with contextlib.closing(connection):
            connection.request(method, parts._replace(scheme="", netloc="").geturl(), data, dict(headers))
            return Response.read(connection.getresponse())

    def send(self, method: str, path: str, headers: Headers = NO_HEADERS, data: bytes = b"") -> Response:
        """Signs and sends a request. With `expect`, the body is withheld. With `x-amz-trailer`, it is not signed."""
        request = AWSRequest(method, self.url + path, dict(headers), data)
        if "x-amz-trailer" in headers:
            request.context["checksum"] = {"request_algorithm": {"in": "trailer"}}
        S3SigV4Auth(self._credentials(), "s3", REGION).add_auth(request)
        signed = {**dict(request.headers), "content-length": str(len(data))}
        return self.fetch(path, method, signed, None if "expect" in headers else data)

    def presign(self, method: str, path: str, query: Headers) -> str:
        request = AWSRequest(method, self.url + path, params=query)
        S3SigV4QueryAuth(self._credentials(), "s3", REGION, 60).add_auth(request)
        return str(request.prepare().url)

    def send_form(self, form: Mapping[str, Any], file: bytes, **headers: str) -> Response:
        """Posts the result of `generate_presigned_post` with a file named `f`."""
        head = "--x\r\nContent-Disposition: form-data; name="
        fields = "".join(f'{head}"{name}"\r\n\r\n{value}\r\n' for name, value in form["fields"].items())
        data = f'{fields}{head}"file"; filename="f"\r\n\r\n'.encode() + file + b"\r\n--x--\r\n"
        return self.fetch(form["url"], "POST", {"Content-Type": "multipart/form-data; boundary=x", **headers}, data)

    def _credentials(self) -> Any:
        return Credentials(self.key.access_key, self.key.secret_key)


def announced_gateway(cluster: Cluster, user: Program, *options: str) -> Gateway:
    """The gateway that `cloudsync up` has started, with a new key of this user's."""
    return Gateway(cluster.announced(r"(http://[0-9.]+:[0-9]+)"), create_key(user, "s3", *options))


def new_bucket(s3: Client, **options: Any) -> str:
    name = f"case-{uuid.uuid4().hex[:16]}"
    s3.create_bucket(Bucket=name, **options)
    return name


def refusal(call: Callable[..., object], *arguments: Any, **parameters: Any) -> tuple[str, int]:
    """The error code and the status of a call that must fail."""
    try:
        call(*arguments, **parameters)
    except ClientError as error:
        return error.response["Error"]["Code"], error.response["ResponseMetadata"]["HTTPStatusCode"]
    raise AssertionError("the call succeeded")


def read(s3: Client, bucket: str, key: str, **options: Any) -> bytes:
    return bytes(s3.get_object(Bucket=bucket, Key=key, **options)["Body"].read())


def keys(page: Mapping[str, Any]) -> list[str]:
    return [entry["Key"] for entry in page.get("Contents", [])]


def all_keys(s3: Client, bucket: str, **options: Any) -> list[str]:
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, **options)
    return [key for page in pages for key in keys(page)]


def begin_upload(s3: Client, bucket: str, key: str, **options: Any) -> dict[str, str]:
    """Starts a multipart upload. Returns the parameters that name it."""
    upload = s3.create_multipart_upload(Bucket=bucket, Key=key, **options)["UploadId"]
    return {"Bucket": bucket, "Key": key, "UploadId": upload}


def complete(s3: Client, upload: Mapping[str, str], *parts: Mapping[str, Any], checksum: str = "", **more: Any) -> Any:
    """Completes an upload with parts 1, 2, …, given as the answers to their uploads. `checksum` is an algorithm."""
    fields = ["ETag", f"Checksum{checksum}"] if checksum else ["ETag"]
    listed = [{"PartNumber": number} | {name: part[name] for name in fields} for number, part in enumerate(parts, 1)]
    return s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": listed}, **more)
