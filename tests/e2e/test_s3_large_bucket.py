"""Lists a bucket of a million objects, deletes half and expires the rest, in about fifteen minutes.

It prints how this affects the latency of requests to another bucket. OBJECTS=100000 takes about two minutes.
"""

import contextlib
import os
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import binary, eventually
from harness.s3_programs import with_gateway

pytestmark = [
    pytest.mark.acceptance,
    pytest.mark.timeout(7200),
    pytest.mark.parametrize("gateway", ["ip"], indirect=True),
]

OBJECTS = int(os.environ.get("OBJECTS", "1000000"))


@pytest.fixture(scope="module")
def s3_settings():
    """A lifecycle day lasts ten seconds."""
    return ["[meta]", "expiry_day = 10"]


@contextlib.contextmanager
def timed(step):
    started = time.monotonic()
    yield
    print(f"{step} in {time.monotonic() - started:.0f} s")


def test_a_large_bucket_is_listed_deleted_and_expired(sandbox, gateway, s3):
    load = with_gateway(sandbox.program(binary("s3-load"), "--server", gateway.host), gateway)
    half = OBJECTS // 2

    def p99_of_other_bucket(seconds):
        """100 requests per second, mostly reads, timed from their scheduled start."""
        options = ("--clients", 16, "--rate", 100, "--objects", 500, "--seconds", seconds)
        return load("--bucket", "other", *options, "mixed").json()["p99_ms"]

    def count():
        return sum(page["KeyCount"] for page in s3.get_paginator("list_objects_v2").paginate(Bucket="large"))

    def delete_thousand(first):
        objects = [{"Key": f"list/{number:07}"} for number in range(first, min(first + 1000, half))]
        return s3.delete_objects(Bucket="large", Delete={"Objects": objects, "Quiet": True}).get("Errors")

    for bucket in ("large", "other"):
        s3.create_bucket(Bucket=bucket)
    with timed("stored"):
        stored = load("--bucket", "large", "--clients", 64, "--objects", OBJECTS, "--seconds", 1, "list")
        assert stored, f"{OBJECTS} objects are stored"
    p99 = {"when idle": p99_of_other_bucket(10)}

    with ThreadPoolExecutor(1) as background, ThreadPoolExecutor(4) as deleters:
        measuring = background.submit(p99_of_other_bucket, 10)
        with timed("listed"):
            assert count() == OBJECTS, "all of them are listed"
        p99["during listing"] = measuring.result()
        measuring = background.submit(p99_of_other_bucket, 10)
        with timed("deleted"):
            errors = list(deleters.map(delete_thousand, range(0, half, 1000)))
            assert not any(errors), "half of them are deleted, a thousand at a time"
        p99["during deletion"] = measuring.result()
    assert count() == OBJECTS - half, "half is left"

    rule = {"ID": "all", "Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 1}}
    with timed("expired"):
        ruled = s3.put_bucket_lifecycle_configuration(Bucket="large", LifecycleConfiguration={"Rules": [rule]})
        assert ruled, "a lifecycle rule expires the rest"
        p99["during expiry"] = p99_of_other_bucket(20)
        eventually(lambda: not s3.list_objects_v2(Bucket="large", MaxKeys=1)["KeyCount"], 120 + OBJECTS / 500)
    assert count() == 0, "the bucket is empty"
    print("p99 on the other bucket:", ", ".join(f"{millis:.1f} ms {phase}" for phase, millis in p99.items()))
