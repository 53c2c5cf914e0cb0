"""S3 clients that keep working while servers die, and know what the bucket may hold."""

# mypy: disable-error-code="import-untyped"

import hashlib
import random
import threading
from collections import Counter
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from botocore.exceptions import BotoCoreError, ClientError

from harness.programs import Sandbox
from harness.s3 import Gateway, all_keys, new_bucket

ATTEMPTS_MAX = 6

# What a key may hold; None stands for no object. After a write without an answer, there are two possibilities.
Possible = list[bytes | None]


class Storm:
    """Clients that put, get, delete and upload in parts until they are stopped. Each has keys of its own."""

    def __init__(self, sandbox: Sandbox, gateways: Sequence[Gateway], clients: int) -> None:
        # Requests by their number of attempts.
        self.attempts: Counter[int] = Counter()
        self.known: dict[str, Possible] = {}
        self._problems: list[str] = []
        self._lock, self._stopping = threading.Lock(), threading.Event()
        config = {"connect_timeout": 3, "read_timeout": 30, "max_pool_connections": clients}
        self._clients = [gateway.client(retries={"total_max_attempts": 1}, **config) for gateway in gateways]
        self._bucket = new_bucket(self._clients[0])
        pool = sandbox.cleanup.enter_context(ThreadPoolExecutor(clients))
        sandbox.cleanup.callback(self._stopping.set)
        self._workers = [pool.submit(self._work, number) for number in range(clients)]

    @property
    def is_running(self) -> bool:
        return not any(worker.done() for worker in self._workers)

    def stop(self) -> None:
        self._stopping.set()
        for worker in self._workers:
            worker.result()

    def problems(self) -> list[str]:
        """The wrong answers so far, and how the bucket differs from the acknowledged data. Call it after recovery."""
        for key in self.known:
            if not self._check(0, key):
                self._problems.append(f"{key} cannot be read")
        listed = set(all_keys(self._clients[0], self._bucket))
        surplus = [f"{key} is listed" for key in listed if self.known.get(key) == [None]]
        missing = [f"{key} is not listed" for key in self.known.keys() - listed if None not in self.known[key]]
        return self._problems + surplus + missing

    def _work(self, number: int) -> None:
        rng, count = random.Random(number), 0
        while not self._stopping.is_set():
            key, first = f"{number}/{rng.randrange(8)}", rng.randrange(8)
            if len(self.known.setdefault(key, [None])) > 1:
                continue
            count += 1
            data = hashlib.sha256(f"{number} {count}".encode()).digest() * rng.choice([1, 100, 2000, 20000])
            roll = rng.randrange(10)
            if roll < 4:
                self._record(key, data, self._request(first, "put_object", Key=key, Body=data))
            elif roll < 5:
                self._record(key, None, self._request(first, "delete_object", Key=key))
            elif roll < 6:
                self._upload_in_parts(first, key, data, is_aborted=rng.random() < 0.5)
            else:
                self._check(first, key)

    def _upload_in_parts(self, first: int, key: str, data: bytes, is_aborted: bool) -> None:
        upload = {"Key": key, "UploadId": self._request(first, "create_multipart_upload", Key=key).get("UploadId")}
        if not upload["UploadId"]:
            return
        tag = self._request(first, "upload_part", **upload, PartNumber=1, Body=data).get("ETag")
        if tag and not is_aborted:
            parts = {"Parts": [{"PartNumber": 1, "ETag": tag}]}
            self._record(key, data, self._request(first, "complete_multipart_upload", **upload, MultipartUpload=parts))
        else:
            self._request(first, "abort_multipart_upload", **upload)

    def _record(self, key: str, content: bytes | None, answer: dict[str, Any]) -> None:
        self.known[key] = [content] if answer else [*self.known[key], content]

    def _check(self, first: int, key: str) -> bool:
        """Whether a gateway answered."""
        found = self._request(first, "get_object", Key=key)
        if found and found.get("Body") not in self.known[key]:
            self._problems.append(f"{key}: {str(found)[:200]}")
        return bool(found)

    def _request(self, first: int, call: str, **parameters: Any) -> dict[str, Any]:
        """Tries the gateways in turn. The answer is empty if all fail."""
        answer: dict[str, Any] = {}
        attempts = 0
        while not answer and attempts < ATTEMPTS_MAX:
            client = self._clients[(first + attempts) % len(self._clients)]
            attempts += 1
            try:
                response = getattr(client, call)(Bucket=self._bucket, **parameters)
                answer = response | {"Body": response["Body"].read()} if "Body" in response else response
            except ClientError as error:
                answer = error.response if error.response["ResponseMetadata"]["HTTPStatusCode"] < 500 else {}
            except BotoCoreError:
                continue
        with self._lock:
            self.attempts[attempts] += 1
        return answer
