#!/usr/bin/env python3
"""S3 clients that keep working while servers die, then verify their data.

`storm.py pour FILE` stores objects until the server stops responding, and `storm.py recall FILE` reads back the
acknowledged ones. `storm.py storm STOP WELL` loads S3_GATEWAYS until the file STOP exists, and verifies once WELL does.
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


def pour(path):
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


def recall(path):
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
        self.stop, self.lock, self.tries, self.wrong = stop, threading.Lock(), {}, []
        self.clients = [self.at(address) for address in os.environ["S3_GATEWAYS"].split()]
        self.name = bucket()
        with concurrent.futures.ThreadPoolExecutor(64) as pool:
            self.known = {key: may_be for one in pool.map(self.work, range(64)) for key, may_be in one.items()}

    def at(self, address):
        config = Config(
            retries={"total_max_attempts": 1}, connect_timeout=3, read_timeout=30, max_pool_connections=64, s3={"addressing_style": "path"}
        )
        return boto3.client("s3", region_name="us-east-1", endpoint_url=address, config=config)

    def ask(self, first, call, **what):
        """Tries gateways in turn and records the number of attempts. Returns None if all fail."""
        for count in range(6):
            try:
                answer = getattr(self.clients[(first + count) % len(self.clients)], call)(Bucket=self.name, **what)
                answer = answer | {"Body": answer["Body"].read()} if "Body" in answer else answer
                break
            except (BotoCoreError, ClientError) as error:
                answer = getattr(error, "response", None)
                if answer and answer["ResponseMetadata"]["HTTPStatusCode"] < 500:
                    break
                answer = None
        with self.lock:
            self.tries[count + 1] = self.tries.get(count + 1, 0) + 1
        return answer

    def work(self, number):
        dice, known, count = random.Random(number), {}, 0
        while not os.path.exists(self.stop):
            key, first = f"{number}/{dice.randrange(8)}", dice.randrange(8)
            may_be = known.setdefault(key, [None])
            if len(may_be) > 1:
                continue
            count += 1
            data = hashlib.sha256(f"{number} {count}".encode()).digest() * dice.choice([1, 100, 2000, 20000])
            act = dice.randrange(10)
            if act < 4:
                done = self.ask(first, "put_object", Key=key, Body=data)
                known[key] = [data] if done else may_be + [data]
            elif act < 5:
                done = self.ask(first, "delete_object", Key=key)
                known[key] = [None] if done else may_be + [None]
            elif act < 6:
                upload = (self.ask(first, "create_multipart_upload", Key=key) or {}).get("UploadId")
                part = {"Key": key, "UploadId": upload, "PartNumber": 1}
                tag = upload and (self.ask(first, "upload_part", Body=data, **part) or {}).get("ETag")
                if tag and dice.randrange(2):
                    parts = {"Parts": [{"PartNumber": 1, "ETag": tag}]}
                    done = self.ask(first, "complete_multipart_upload", Key=key, UploadId=upload, MultipartUpload=parts)
                    known[key] = [data] if done else may_be + [data]
                elif upload:
                    self.ask(first, "abort_multipart_upload", Key=key, UploadId=upload)
            else:
                self.look(first, key, may_be)
        return known

    def look(self, first, key, may_be):
        found = self.ask(first, "get_object", Key=key)
        if found and found.get("Body") not in may_be:
            self.wrong.append(f"{key}: {str(found)[:200]}")

    def judge(self):
        """After recovery, checks that the bucket holds exactly the acknowledged data."""
        for key, may_be in self.known.items():
            self.look(0, key, may_be)
        pages = s3.get_paginator("list_objects_v2").paginate(Bucket=self.name)
        listed = {key for page in pages for key in keys(page)}
        self.wrong += [f"{key} is listed" for key in listed if self.known.get(key) == [None]]
        self.wrong += [f"{key} is not listed" for key, may_be in self.known.items() if None not in may_be and key not in listed]
        tries = dict(sorted(self.tries.items()))
        unsure = sum(len(may_be) > 1 for may_be in self.known.values())
        print(f"      requests by how many gateways they asked: {tries}; keys that nobody is sure of: {unsure}", file=sys.stderr)
        assert not self.wrong, self.wrong[:5]
        assert not any(count > 2 for count in tries), "one retry was not enough"


def storm(stop, well):
    """Runs until the file `stop` exists, and verifies once `well` exists."""
    storm = Storm(stop)
    while not os.path.exists(well):
        threading.Event().wait(0.2)
    storm.judge()


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
