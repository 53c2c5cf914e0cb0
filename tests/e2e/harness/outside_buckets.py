"""Buckets for an archive: MinIO, and stand-ins that answer as other services document. These check no signatures."""

import base64
import hashlib
import itertools
import shutil
import ssl
import threading
from collections import Counter
from dataclasses import dataclass
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, unquote, urlsplit
from xml.sax.saxutils import escape

import pytest

from harness.certificates import Certificate
from harness.http_server import Reply, Request
from harness.network import free_port, machine_network
from harness.programs import CACHE, Sandbox
from harness.s3 import Gateway, Key
from harness.waiting import eventually

BUCKET = "offsite"
KEY = Key("archiver", "not-a-secret")
MINIO_VERSION = "2025.01.20.14.49.07"
# A store may return fewer entries than the usual thousand.
PAGE_COUNT = 5

Query = dict[str, str]


def access_to(url: str) -> dict[str, str]:
    return {"AWS_ENDPOINT_URL": url, "AWS_ACCESS_KEY_ID": KEY.access_key, "AWS_SECRET_ACCESS_KEY": KEY.secret_key}


def conda_program(sandbox: Sandbox, name: str, package: str, version: str) -> Path:
    """Installs a program from conda-forge into the cache."""
    prefix = CACHE / f"{name}-{version}"
    if not shutil.which(prefix / "bin" / name):
        if not shutil.which("micromamba"):
            pytest.skip(f"{name} needs micromamba on the path")
        install = f'test -x "$0/bin/{name}" || micromamba create -qy -p "$0" -c conda-forge {package}={version}'
        with machine_network():
            sandbox.run("flock", f"{prefix}.lock", "sh", "-c", install, prefix)
    return prefix / "bin" / name


def start_minio(sandbox: Sandbox) -> Gateway:
    """The one on the path, or else conda-forge's. Its bucket locks objects for a day."""
    program = shutil.which("minio") or conda_program(sandbox, "minio", "minio-server", MINIO_VERSION)
    address = f"127.0.0.1:{free_port()}"
    minio = sandbox.program(program).with_env(MINIO_BROWSER="off", MINIO_UPDATE="off", HOME=sandbox.directory)
    minio = minio.with_env(MINIO_ROOT_USER=KEY.access_key, MINIO_ROOT_PASSWORD=KEY.secret_key)
    minio.spawn("server", "--quiet", "--address", address, "minio")
    gateway = Gateway(f"http://{address}", KEY)
    eventually(lambda: gateway.send("GET", "/").status == 200)
    s3, rule = gateway.client(), {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}}
    s3.create_bucket(Bucket=BUCKET, ObjectLockEnabledForBucket=True)
    s3.put_object_lock_configuration(
        Bucket=BUCKET, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled", "Rule": rule}
    )
    return gateway


def elements(**fields: object) -> str:
    texts = {name: str(value).lower() if isinstance(value, bool) else str(value) for name, value in fields.items()}
    return "".join(f"<{name}>{escape(text)}</{name}>" for name, text in texts.items())


def error(status: int, code: str, message: str = "") -> Reply:
    return Reply(status, f"<Error>{elements(Code=code, Message=message)}</Error>".encode())


@dataclass(frozen=True)
class Version:
    id: str
    modified: str
    # None for a delete marker.
    content: bytes | None


class StandIn:
    """A bucket with versions, which ignores the conditions of a write."""

    namespace = "http://s3.amazonaws.com/doc/2006-03-01/"
    version_parameter, version_header = "versionId", "x-amz-version-id"

    def __init__(self, sandbox: Sandbox, certificate: Certificate | None = None) -> None:
        # By key, oldest first.
        self.versions: dict[str, list[Version]] = {}
        # By method.
        self.requests: Counter[str] = Counter()
        self.connection_count = 0
        self.lock = threading.RLock()
        self._ids = itertools.count(1)
        store = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

            def setup(self) -> None:
                super().setup()
                with store.lock:
                    store.connection_count += 1

            def answer(self) -> None:
                body = self.rfile.read(int(self.headers.get("content-length", 0)))
                with store.lock:
                    store.requests[self.command] += 1
                    reply = store.respond(self.command, Request(self.path, self.headers, body))
                self.send_response_only(reply.status)
                for name, value in {"Content-Length": str(len(reply.body)), **reply.headers}.items():
                    self.send_header(name, value)
                self.end_headers()
                if self.command != "HEAD":
                    self.wfile.write(reply.body)

        for method in ("GET", "HEAD", "PUT", "DELETE"):
            setattr(Handler, f"do_{method}", Handler.answer)
        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.socket.listen(128)
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate.chain, certificate.key)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        self.port = server.server_port
        self.variables = access_to(f"http://127.0.0.1:{self.port}")
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        sandbox.cleanup.callback(server.server_close)
        sandbox.cleanup.callback(server.shutdown)

    def add(self, key: str, content: bytes | None) -> str:
        with self.lock:
            version = Version(str(next(self._ids)), f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%S.%fZ}", content)
            self.versions.setdefault(key, []).append(version)
            return version.id

    def live(self) -> dict[str, bytes]:
        with self.lock:
            newest = {key: versions[-1].content for key, versions in self.versions.items() if versions}
            return {key: content for key, content in newest.items() if content is not None}

    def overwritten(self) -> list[str]:
        """The keys that have had different contents."""
        with self.lock:
            return [key for key, each in self.versions.items() if len({one.content for one in each} - {None}) > 1]

    def respond(self, method: str, request: Request) -> Reply:
        url = urlsplit(request.path)
        bucket, _, key = unquote(url.path)[1:].partition("/")
        query = dict(parse_qsl(url.query, keep_blank_values=True))
        if bucket != BUCKET:
            return error(404, "NoSuchBucket")
        if "object-lock" in query:
            return self.lock_configuration()
        if not key:
            return self.list_versions(query) if "versions" in query else self.list_objects(query)
        if method == "PUT":
            return self.put(key, request)
        version = query.get(self.version_parameter)
        return self.delete(key, version) if method == "DELETE" else self.get(key, version)

    def put(self, key: str, request: Request) -> Reply:
        if "content-length" not in request.headers:
            return error(411, "MissingContentLength")
        if request.headers["content-md5"] != base64.b64encode(hashlib.md5(request.body).digest()).decode():
            return error(400, "BadDigest")
        return Reply(200, headers={self.version_header: self.add(key, request.body)})

    def get(self, key: str, version: str | None) -> Reply:
        found = [None, *(each.content for each in self.versions.get(key, []) if version in (None, each.id))][-1]
        return error(404, "NoSuchKey") if found is None else Reply(200, found)

    def delete(self, key: str, version: str | None) -> Reply:
        if version:
            self.versions[key] = [each for each in self.versions.get(key, []) if each.id != version]
        else:
            self.add(key, None)
        return Reply(204)

    def lock_configuration(self) -> Reply:
        return error(404, "ObjectLockConfigurationNotFoundError")

    def listed(self) -> dict[str, bytes]:
        return self.live()

    def list_objects(self, query: Query) -> Reply:
        prefix, entries = query["prefix"], {}
        for key, content in self.listed().items():
            if key.startswith(prefix):
                part, slash, _ = key.removeprefix(prefix).partition(query["delimiter"])
                name = prefix + part + slash
                facts = elements(Key=key, LastModified=self.versions[key][-1].modified, ETag="0", Size=len(content))
                folder = f"<CommonPrefixes>{elements(Prefix=name)}</CommonPrefixes>"
                entries[name] = folder if slash else f"<Contents>{facts}</Contents>"
        names = sorted(name for name in entries if name > query.get("continuation-token", ""))
        page, is_truncated = names[:PAGE_COUNT], len(names) > PAGE_COUNT
        end = elements(NextContinuationToken=page[-1]) if is_truncated else ""
        return self.document("ListBucketResult", elements(IsTruncated=is_truncated), end, *(entries[n] for n in page))

    def list_versions(self, query: Query) -> Reply:
        rows = [(key, each) for key in sorted(self.versions) for each in reversed(self.versions[key])]
        marker = query.get("version-id-marker")
        page = self.version_page(rows, query["prefix"], marker, ("VersionId", "NextKeyMarker", "NextVersionIdMarker"))
        return self.document("ListVersionsResult", page)

    def version_page(
        self, rows: list[tuple[str, Version]], prefix: str, after: str | None, names: tuple[str, str, str]
    ) -> str:
        """`names` are the elements for a version's id, and for the key and the id after which the next page begins."""
        rows = [row for row in rows if row[0].startswith(prefix)]
        rows = rows[[None, *(version.id for _, version in rows)].index(after) :]
        page = elements(IsTruncated=len(rows) > PAGE_COUNT)
        for key, version in rows[:PAGE_COUNT]:
            tag = "DeleteMarker" if version.content is None else "Version"
            facts = elements(Key=key, IsLatest=version is self.versions[key][-1], LastModified=version.modified)
            page += f"<{tag}>{facts}{elements(Size=len(version.content or b''), **{names[0]: version.id})}</{tag}>"
        if len(rows) > PAGE_COUNT:
            key, version = rows[PAGE_COUNT - 1]
            page += elements(**{names[1]: key, names[2]: version.id})
        return page

    def document(self, root: str, *parts: str) -> Reply:
        head = f"<?xml version='1.0' encoding='UTF-8'?><{root} xmlns='{self.namespace}'>"
        return Reply(200, f"{head}{''.join(parts)}</{root}>".encode())


class Lagging(StandIn):
    """Its listings also lack the newest object."""

    def listed(self) -> dict[str, bytes]:
        return dict(list(self.live().items())[:-1])


class Backblaze(StandIn):
    """B2, with a key that lacks the capabilities for Object Lock."""

    is_full = False
    is_locked = False

    def put(self, key: str, request: Request) -> Reply:
        if "if-none-match" in request.headers:
            return error(501, "NotImplemented", "A header you provided implies functionality that is not implemented")
        if self.is_full:
            return error(403, "AccessDenied", "Cannot upload files, storage cap exceeded.")
        return super().put(key, request)

    def delete(self, key: str, version: str | None) -> Reply:
        return error(403, "AccessDenied") if version and self.is_locked else super().delete(key, version)

    def lock_configuration(self) -> Reply:
        return error(403, "AccessDenied", "not entitled")


class Google(StandIn):
    """The XML API of Cloud Storage, with Object Versioning."""

    namespace = "http://doc.s3.amazonaws.com/2006-03-01"
    version_parameter, version_header = "generation", "x-goog-generation"

    def mixes_dialects(self, request: Request) -> bool:
        return any(name.lower().startswith("x-amz-") for name in request.headers)

    def put(self, key: str, request: Request) -> Reply:
        if request.headers["x-goog-if-generation-match"] == "0":
            if self.mixes_dialects(request):
                return error(400, "ExcessHeaderValues", "Requests cannot specify both x-amz and x-goog headers.")
            if key in self.live():
                return error(412, "PreconditionFailed")
        return super().put(key, request)

    def delete(self, key: str, version: str | None) -> Reply:
        return super().delete(key, version) if version or key in self.live() else error(404, "NoSuchKey")

    def lock_configuration(self) -> Reply:
        return error(400, "InvalidArgument")

    def list_versions(self, query: Query) -> Reply:
        rows = [(key, each) for key in sorted(self.versions) for each in self.versions[key] if each.content is not None]
        marker = query.get("generation-marker")
        page = self.version_page(rows, query["prefix"], marker, ("Generation", "NextMarker", "NextGenerationMarker"))
        return self.document("ListBucketResult", page)


class StrictGoogle(Google):
    """The other reading of its rule against mixed headers: Amazon's signature in the query counts too."""

    def mixes_dialects(self, request: Request) -> bool:
        return "X-Amz-Signature" in request.path
