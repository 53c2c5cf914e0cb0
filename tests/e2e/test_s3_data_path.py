"""Large objects on their way through a node: shared MD5 lanes, reads from the page cache, seams and memory."""

import contextlib
import hashlib
import http.client
import os
import random
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from harness.damage import flip
from harness.s3 import MIB, announced_gateway, begin_upload, complete, new_bucket, read, refusal


def counter(process, file, name):
    return int(Path(f"/proc/{process.pid}/{file}").read_text().split(f"{name}:")[1].split()[0])


@pytest.fixture(scope="module")
def node(module_cluster):
    module_cluster.up("--web", "off")
    return module_cluster


@pytest.fixture(scope="module")
def ann(node):
    return node.user("ann")


@pytest.fixture(scope="module")
def s3(node, ann):
    return announced_gateway(node, ann).client(max_pool_connections=20)


def test_concurrent_uploads_each_get_their_own_md5(s3):
    bucket, bodies = new_bucket(s3), [os.urandom(MIB + number * 100_003) for number in range(20)]
    with ThreadPoolExecutor(len(bodies)) as pool:
        tags = pool.map(lambda body: s3.put_object(Bucket=bucket, Key=str(len(body)), Body=body)["ETag"], bodies)
        assert list(tags) == [f'"{hashlib.md5(body).hexdigest()}"' for body in bodies]


def test_every_range_is_right_from_the_disk_and_from_the_cache(s3):
    bucket, chance = new_bucket(s3), random.Random(1)
    data = b"".join([chance.randbytes(5 * MIB), bytes(3 * MIB), b"text " * 200_000, chance.randbytes(3 * MIB)])
    s3.put_object(Bucket=bucket, Key="k", Body=data)
    for _ in range(3):
        assert read(s3, bucket, "k") == data
    for _ in range(40):
        first = chance.randrange(len(data))
        last = first + chance.randrange(chance.choice([10, 300_000, 4 * MIB]))
        assert read(s3, bucket, "k", Range=f"bytes={first}-{last}") == data[first : last + 1], (first, last)


def test_a_damaged_shard_in_the_page_cache_is_noticed_and_not_served(cluster):
    cluster.up("--web", "off")
    s3 = announced_gateway(cluster, cluster.user("ann")).client()
    bucket, data = new_bucket(s3), os.urandom(12 * MIB)
    s3.put_object(Bucket=bucket, Key="k", Body=data)
    for _ in range(2):
        assert read(s3, bucket, "k") == data
    for segment in cluster.data.glob("disk1/seg/*"):
        # Every record there, so that data shards are among them.
        for offset in range(20_000, segment.stat().st_size, 20_000):
            flip(segment, offset)
    assert read(s3, bucket, "k") == data
    assert "does not match its checksum" in cluster.server.output


@pytest.mark.parametrize(
    "sizes", [[100], [5000], [5 * MIB, 1], [5 * MIB + 1, 6 * MIB, 70_000], [5 * MIB, 5 * MIB, 5 * MIB]], ids=str
)
@pytest.mark.parametrize("make", [os.urandom, bytes], ids=["noise", "zeros"])
def test_a_file_that_came_in_parts_equals_one_that_came_whole(node, ann, s3, sizes, make):
    name, parts = new_folder_bucket(node), [make(size) for size in sizes]
    upload = begin_upload(s3, name, "parts")
    complete(s3, upload, *(s3.upload_part(**upload, PartNumber=n, Body=part) for n, part in enumerate(parts, 1)))
    assert read(s3, name, "parts") == b"".join(parts)
    ann("--namespace", name, "put", "-", "/whole", stdin=b"".join(parts))
    joined, whole = (ann.json("--namespace", name, "stat", path) for path in ("/parts", "/whole"))
    assert joined["content"] == whole["content"], "the same chunks"


def test_completing_an_upload_into_a_folder_reads_only_the_seams(cluster):
    cluster.up("--web", "off")
    s3 = announced_gateway(cluster, cluster.user("ann")).client()
    cluster.admin("admin", "namespace", "create", "films", "--owner", "user/ann")
    # Its reads would be counted too.
    cluster.admin("admin", "disk", "scrub", "pause")
    chance, upload = random.Random(1), begin_upload(s3, "films", "film")
    parts = [chance.randbytes(24 * MIB) for _ in range(2)]
    answers = [s3.upload_part(**upload, PartNumber=number, Body=part) for number, part in enumerate(parts, 1)]
    before = counter(cluster.server, "io", "rchar")
    complete(s3, upload, *answers)
    assert counter(cluster.server, "io", "rchar") - before < 6 * MIB
    assert read(s3, "films", "film") == b"".join(parts)


@pytest.mark.slow
def test_stalled_downloads_stay_within_the_memory_budget_and_stop_nobody(cluster):
    cluster.cloudsync = cluster.cloudsync.with_env(CLOUDSYNC_MEMORY_MIB=512)
    cluster.up("--web", "off")
    gateway = announced_gateway(cluster, cluster.user("ann"))
    s3, chance = gateway.client(), random.Random(1)
    # It compresses, so it is read ahead.
    bucket, data = new_bucket(s3), chance.randbytes(32 * MIB).hex().encode()
    s3.put_object(Bucket=bucket, Key="k", Body=data)
    with contextlib.ExitStack() as stalled:
        for number in range(200):
            connection = stalled.enter_context(contextlib.closing(http.client.HTTPConnection(gateway.host)))
            url = gateway.presign("GET", f"/{bucket}/k", {}).removeprefix(gateway.url)
            start = number * 200_000
            connection.request("GET", url, headers={"Range": f"bytes={start}-"})
            assert stalled.enter_context(connection.getresponse()).read(MIB) == data[start : start + MIB]
        assert read(s3, bucket, "k") == data
        s3.put_object(Bucket=bucket, Key="other", Body=chance.randbytes(16 * MIB))
        assert counter(cluster.server, "status", "VmHWM") * 1024 < 512 * MIB


@pytest.mark.release
def test_a_mixed_load_stays_within_the_memory_budget(cluster, work):
    cluster.cloudsync = cluster.cloudsync.with_env(CLOUDSYNC_MEMORY_MIB=512)
    cluster.up("--web", "off")
    ann = cluster.user("ann")
    s3 = announced_gateway(cluster, ann).client()
    bucket, data = new_bucket(s3), os.urandom(64 * MIB)
    (work / "shared").write_bytes(data)
    ann("put", work / "shared", "/shared")

    def natively(number):
        (work / f"up{number}").write_bytes(os.urandom(48 * MIB))
        ann("put", work / f"up{number}", f"/up{number}")
        ann("get", "/shared", work / f"down{number}")
        return (work / f"down{number}").read_bytes() == data

    def through_s3(number):
        body = os.urandom(16 * MIB)
        s3.put_object(Bucket=bucket, Key=str(number), Body=body)
        return read(s3, bucket, str(number)) == body

    with ThreadPoolExecutor(40) as pool:
        assert all([*pool.map(lambda number: (through_s3 if number % 5 else natively)(number), range(80))])
    # The manual allows 4 MiB more for each upload through S3.
    assert counter(cluster.server, "status", "VmHWM") * 1024 < (512 + 40 * 4) * MIB


@pytest.fixture(params=["objects", "files"])
def any_bucket(request, node, s3):
    return new_bucket(s3) if request.param == "objects" else new_folder_bucket(node)


def new_folder_bucket(node):
    name = f"folder-{os.urandom(4).hex()}"
    node.admin("admin", "namespace", "create", name, "--owner", "user/ann")
    return name


def complete_with(s3, upload, tags):
    parts = [{"PartNumber": number, "ETag": tag} for number, tag in tags.items()]
    return s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})


@pytest.mark.parametrize("listed", [[1], [1, 3], [2, 3], [1, 2], [4], [2, 5], [5]], ids=str)
def test_only_the_listed_parts_are_stored(s3, any_bucket, listed):
    upload = begin_upload(s3, any_bucket, "k")
    parts = dict(enumerate(map(os.urandom, [5 * MIB, 5 * MIB + 1, 9000, 100, 0]), 1))
    tags = {number: s3.upload_part(**upload, PartNumber=number, Body=part)["ETag"] for number, part in parts.items()}
    complete_with(s3, upload, {number: tags[number] for number in listed})
    assert read(s3, any_bucket, "k") == b"".join(parts[number] for number in listed)


def test_a_completion_must_name_the_parts_as_they_are_and_can_be_repeated(s3, any_bucket):
    upload = begin_upload(s3, any_bucket, "k")
    bodies = [b"old", b"new" * 2 * MIB]
    old, new = (s3.upload_part(**upload, PartNumber=1, Body=body)["ETag"] for body in bodies)
    for tags in ({1: old}, {2: new}, {1: new, 2: new}):
        assert "InvalidPart" in refusal(complete_with, s3, upload, tags)
    with ThreadPoolExecutor(4) as pool:
        answers = list(pool.map(lambda _: complete_with(s3, upload, {1: new}), range(4)))
    assert len({answer["ETag"] for answer in [*answers, complete_with(s3, upload, {1: new})]}) == 1
    assert read(s3, any_bucket, "k") == bodies[1]
    assert "NoSuchUpload" in refusal(complete_with, s3, upload, {1: old})
    aborted = begin_upload(s3, any_bucket, "other")
    s3.abort_multipart_upload(**aborted)
    assert "NoSuchUpload" in refusal(complete_with, s3, aborted, {1: new})


def test_a_file_gets_no_named_key(node, ann, s3):
    name, named = new_folder_bucket(node), {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": "k1"}
    assert 501 in refusal(s3.put_object, Bucket=name, Key="whole", Body=b"hello", **named)
    assert 501 in refusal(begin_upload, s3, name, "parts", **named)
    own = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
    assert 501 in refusal(begin_upload, s3, name, "secret", **own), "before any part is sent"
    s3.put_object(Bucket=name, Key="secret", Body=b"hello", **own)
    source = {f"CopySource{field}": value for field, value in own.items()}
    s3.copy_object(Bucket=name, Key="secret", CopySource=f"{name}/secret", MetadataDirective="REPLACE", **source)
    assert ann("--namespace", name, "cat", "/secret").text == "hello"
