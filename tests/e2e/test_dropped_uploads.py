"""Uploads that are begun and dropped cannot fill the disks, whoever sends them (I-BOUND)."""

import json
import os

import pytest
from botocore import UNSIGNED
from botocore.exceptions import ClientError

from harness.dav import Dav
from harness.s3 import announced_gateway, begin_upload, new_bucket
from harness.twins import Person, link
from harness.web_api import Browser, Upload, expect

pytestmark = pytest.mark.slow

SIZE = 900_000
# Twice a quota of 1 MB, and 64 MiB.
BOUND = 2_000_000 + 64 * 2**20
COUNTS = range(BOUND // SIZE - 5, BOUND // SIZE + 2)


@pytest.fixture
def ann(cluster):
    cluster.up("--no-search", "--s3", "127.0.0.1:0")
    person = Person.join(cluster, "ann")
    cluster.admin("admin", "user", "quota", "ann", "1MB")
    return person


def count_until_refused(drop):
    return next((count for count in range(2 * BOUND // SIZE) if not drop(os.urandom(SIZE))), None)


def test_aborted_parts_stop_their_sender_and_nobody_else(cluster, ann):
    gateway = announced_gateway(cluster, ann.cli)
    own, anonymous = gateway.client(), gateway.client(signature_version=UNSIGNED)
    bucket = new_bucket(own)
    allow = {"Effect": "Allow", "Principal": {"AWS": "*"}, "Action": "s3:*", "Resource": f"arn:aws:s3:::{bucket}/*"}
    own.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Statement": [allow]}))

    def drop(s3, body):
        upload = begin_upload(own, bucket, "key")
        try:
            s3.upload_part(**upload, PartNumber=1, Body=body)
        except ClientError as error:
            if "not finished" not in str(error):
                raise
            return False
        finally:
            own.abort_multipart_upload(**upload)
        return True

    assert count_until_refused(lambda body: drop(anonymous, body)) in COUNTS
    same = os.urandom(SIZE)
    assert all(drop(own, same) for _ in range(COUNTS.stop)), "a retry counts once"
    assert count_until_refused(lambda body: drop(own, body)) in COUNTS
    cluster.admin("admin", "user", "quota", "ann", "10MB")
    own.put_object(Bucket=bucket, Key="key", Body=os.urandom(SIZE))


def test_dropped_uploads_stop_links_and_then_every_protocol_of_the_owner(cluster, ann, work):
    ann.web.mkdir("/inbox")
    prefix = link(ann, "/inbox", "uploader")

    def drop(browser, prefix, body):
        upload = Upload(browser, "/file", SIZE + 1, prefix)
        sent = upload.send(0, body)
        expect(browser.request("DELETE", upload.address, tus_resumable="1.0.0"), 204)
        return sent.status == 204 or not expect(sent, 507, "no_room")

    visitor = Browser(cluster.web)
    assert count_until_refused(lambda body: drop(visitor, prefix, body)) in COUNTS
    assert count_until_refused(lambda body: drop(ann.web, "", body)) in COUNTS
    (work / "file").write_bytes(os.urandom(SIZE))
    assert "not finished" in ann.cli.refusal("put", work / "file", "/file")


def test_refused_bodies_of_unknown_size_lock_nobody_out(ann):
    dav = Dav.of(ann.web)
    for _ in range(6):
        expect(dav("PUT", "/film", iter([os.urandom(17 * 2**20)])), 507)
    expect(dav("PUT", "/note", os.urandom(SIZE)), 201)
