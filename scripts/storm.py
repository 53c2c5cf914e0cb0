#!/usr/bin/env python3
"""S3 clients that keep working while servers die, then verify their data.

  storm.py write_until_failure FILE    stores objects until the server stops responding, and lists them in FILE
  storm.py read_back FILE              verifies the objects listed in FILE
  storm.py storm STOP HEALTHY          loads S3_GATEWAYS until the file STOP exists, and verifies once HEALTHY does
"""

import concurrent.futures
import hashlib
import itertools
import os
import random
import sys
import threading

import boto3
from botocore.client import Config
from botocore.exceptions import BotoCoreError, ClientError

from s3 import body, bucket, keys, s3


def content(n):
    """Distinct content for each number, from 32 bytes to 512 KiB."""
    return hashlib.sha256(b"%d" % n).digest() * (1 << n % 15)


def write_until_failure(path):
    name = bucket()
    with open(path, "w", buffering=1) as acknowledged, concurrent.futures.ThreadPoolExecutor(8) as pool:

        def put(n):
            try:
                s3.put_object(Bucket=name, Key=str(n), Body=content(n))
            except (BotoCoreError, ClientError):
                return False
            acknowledged.write(f"{name} {n}\n")
            return True

        for first in itertools.count(0, 64):
            if not all(pool.map(put, range(first, first + 64))):
                return


def read_back(path):
    with open(path) as acknowledged:
        lines = [line.split() for line in acknowledged]
    for name, n in lines:
        assert body(s3.get_object(Bucket=name, Key=n)) == content(int(n)), n
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=lines[0][0])
    listed = {key for page in pages for key in keys(page)}
    assert listed >= {n for _, n in lines}


class Storm:
    """64 clients that put, get, delete and upload in parts while nodes die. Each tracks its expected keys."""

    def __init__(self, stop):
        self.stop, self.lock, self.attempts, self.problems = stop, threading.Lock(), {}, []
        self.clients = [self.connect(address) for address in os.environ["S3_GATEWAYS"].split()]
        self.name = bucket()
        with concurrent.futures.ThreadPoolExecutor(64) as pool:
            self.known = {key: allowed for one in pool.map(self.work, range(64)) for key, allowed in one.items()}

    def connect(self, address):
        config = Config(
            retries={"total_max_attempts": 1}, connect_timeout=3, read_timeout=30, max_pool_connections=64, s3={"addressing_style": "path"}
        )
        return boto3.client("s3", region_name="us-east-1", endpoint_url=address, config=config)

    def request(self, first, call, **params):
        """Tries gateways in turn and records the number of attempts. Returns None if all fail."""
        for count in range(6):
            try:
                response = getattr(self.clients[(first + count) % len(self.clients)], call)(Bucket=self.name, **params)
                response = response | {"Body": response["Body"].read()} if "Body" in response else response
                break
            except (BotoCoreError, ClientError) as error:
                response = getattr(error, "response", None)
                if response and response["ResponseMetadata"]["HTTPStatusCode"] < 500:
                    break
                response = None
        with self.lock:
            self.attempts[count + 1] = self.attempts.get(count + 1, 0) + 1
        return response

    def work(self, number):
        rng, known, count = random.Random(number), {}, 0
        while not os.path.exists(self.stop):
            key, first = f"{number}/{rng.randrange(8)}", rng.randrange(8)
            allowed = known.setdefault(key, [None])
            if len(allowed) > 1:
                continue
            count += 1
            data = hashlib.sha256(f"{number} {count}".encode()).digest() * rng.choice([1, 100, 2000, 20000])
            roll = rng.randrange(10)
            if roll < 4:
                done = self.request(first, "put_object", Key=key, Body=data)
                known[key] = [data] if done else allowed + [data]
            elif roll < 5:
                done = self.request(first, "delete_object", Key=key)
                known[key] = [None] if done else allowed + [None]
            elif roll < 6:
                upload = (self.request(first, "create_multipart_upload", Key=key) or {}).get("UploadId")
                part = {"Key": key, "UploadId": upload, "PartNumber": 1}
                tag = upload and (self.request(first, "upload_part", Body=data, **part) or {}).get("ETag")
                if tag and rng.randrange(2):
                    parts = {"Parts": [{"PartNumber": 1, "ETag": tag}]}
                    done = self.request(first, "complete_multipart_upload", Key=key, UploadId=upload, MultipartUpload=parts)
                    known[key] = [data] if done else allowed + [data]
                elif upload:
                    self.request(first, "abort_multipart_upload", Key=key, UploadId=upload)
            else:
                self.check_key(first, key, allowed)
        return known

    def check_key(self, first, key, allowed):
        found = self.request(first, "get_object", Key=key)
        if found and found.get("Body") not in allowed:
            self.problems.append(f"{key}: {str(found)[:200]}")

    def verify(self):
        """After recovery, checks that the bucket holds exactly the acknowledged data."""
        for key, allowed in self.known.items():
            self.check_key(0, key, allowed)
        pages = s3.get_paginator("list_objects_v2").paginate(Bucket=self.name)
        listed = {key for page in pages for key in keys(page)}
        self.problems += [f"{key} is listed" for key in listed if self.known.get(key) == [None]]
        self.problems += [f"{key} is not listed" for key, allowed in self.known.items() if None not in allowed and key not in listed]
        attempts = dict(sorted(self.attempts.items()))
        unsure = sum(len(allowed) > 1 for allowed in self.known.values())
        print(f"      requests by number of attempts: {attempts}; keys in an unknown state: {unsure}", file=sys.stderr)
        assert not self.problems, self.problems[:5]
        assert not any(count > 2 for count in attempts), "one retry was not enough"


def storm(stop, healthy):
    """Runs until the file `stop` exists, and verifies once `healthy` exists."""
    storm = Storm(stop)
    while not os.path.exists(healthy):
        threading.Event().wait(0.2)
    storm.verify()


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
