"""Writes, deletes and reads a few files at a time through any node, by S3, the web API or WebDAV."""

import threading
from abc import ABC, abstractmethod
from functools import partial
from random import Random
from typing import Any

from botocore.exceptions import BotoCoreError, ClientError  # type: ignore[import-untyped]

from chaos.checks import ABSENT
from chaos.workloads.base import FOLDER, TIMEOUT_SECONDS, Workload, digest, new_content
from chaos.world.node import Node
from harness.dav import Dav
from harness.s3 import Client, Gateway, create_key
from harness.web_api import Response, expect

WRITES_PER_KEY = 4


class Files(Workload, ABC):
    _write_count = 0

    @abstractmethod
    def put(self, node: Node, key: str, content: bytes) -> None: ...

    @abstractmethod
    def get(self, node: Node, key: str) -> bytes | None: ...

    @abstractmethod
    def delete(self, node: Node, key: str) -> None: ...

    def act(self, client: int, random: Random) -> None:
        key = f"{self.name}-{self._write_count // WRITES_PER_KEY + random.randrange(2)}"
        self._write_count += 1
        writer, reader = random.choices(list(self.fleet.nodes), k=2)
        if random.random() < 0.15:
            self.record("write", key, writer.name, partial(self.delete, writer, key), ABSENT)
        else:
            content = new_content(random)
            self.record("write", key, writer.name, partial(self.put, writer, key, content), digest(content))
        self.record("read", key, reader.name, partial(self._read, reader, key))

    def survey(self) -> None:
        for number in range(self._write_count // WRITES_PER_KEY + 2):
            key, node = f"{self.name}-{number}", self.fleet.nodes[number % len(self.fleet.nodes)]
            if self.record("survey", key, node.name, partial(self._read, node, key)).outcome != "ok":
                break

    def _read(self, node: Node, key: str) -> str:
        content = self.get(node, key)
        return ABSENT if content is None else digest(content)


def content_of(response: Response) -> bytes | None:
    return None if response.status == 404 else expect(response, 200).body


class Web(Files):
    name = "web"

    def put(self, node: Node, key: str, content: bytes) -> None:
        expect(self.team.browser("eve", node).put(f"{FOLDER}/{key}", content), 200)

    def get(self, node: Node, key: str) -> bytes | None:
        return content_of(self.team.browser("ann", node).get(f"{FOLDER}/{key}"))

    def delete(self, node: Node, key: str) -> None:
        (result,) = self.team.browser("ann", node).change({"op": "remove", "path": f"{FOLDER}/{key}"})
        assert result["ok"] or "not_found" in str(result), result


class WebDav(Files):
    name = "webdav"

    def put(self, node: Node, key: str, content: bytes) -> None:
        response = self._dav("ann", node)("PUT", f"{FOLDER}/{key}", content)
        assert response.status in (201, 204), response

    def get(self, node: Node, key: str) -> bytes | None:
        return content_of(self._dav("eve", node)("GET", f"{FOLDER}/{key}"))

    def delete(self, node: Node, key: str) -> None:
        response = self._dav("eve", node)("DELETE", f"{FOLDER}/{key}")
        assert response.status in (204, 404), response

    def _dav(self, login: str, node: Node) -> Dav:
        dav = Dav(f"http://{node.web}", login, self.team.tokens[login])
        dav.timeout = TIMEOUT_SECONDS
        return dav


class S3(Files):
    """The bucket keeps no versions, so it makes garbage."""

    name = "s3"

    def prepare(self) -> None:
        self._key = create_key(self.fleet.cluster.sign_in("ann"))
        self._clients: dict[str, Client] = {}
        self._lock = threading.Lock()
        self._call(self.fleet.nodes[0], "create_bucket")

    def put(self, node: Node, key: str, content: bytes) -> None:
        if len(content) < 100_000:
            self._call(node, "put_object", Key=key, Body=content)
            return
        upload = {"Key": key, "UploadId": self._call(node, "create_multipart_upload", Key=key)["UploadId"]}
        tag = self._call(node, "upload_part", PartNumber=1, Body=content, **upload)["ETag"]
        self._call(
            node, "complete_multipart_upload", MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": tag}]}, **upload
        )

    def get(self, node: Node, key: str) -> bytes | None:
        try:
            return bytes(self._call(node, "get_object", Key=key))
        except OSError as error:
            if "NoSuchKey" not in str(error):
                raise
            return None

    def delete(self, node: Node, key: str) -> None:
        self._call(node, "delete_object", Key=key)

    def _call(self, node: Node, method: str, **arguments: object) -> Any:
        with self._lock:
            if node.name not in self._clients:
                # A retry would be a second write, and a checksum would turn wrong bytes into an error.
                self._clients[node.name] = Gateway(f"http://{node.s3}", self._key).client(
                    retries={"total_max_attempts": 1},
                    response_checksum_validation="when_required",
                    connect_timeout=TIMEOUT_SECONDS,
                    read_timeout=TIMEOUT_SECONDS,
                )
        try:
            answer = getattr(self._clients[node.name], method)(Bucket="chaos", **arguments)
            return answer["Body"].read() if "Body" in answer else answer
        except (BotoCoreError, ClientError) as error:
            raise OSError(str(error)) from None
