"""Each new bucket takes a lease of its owner's quota, and a crowd of them must not jam the node."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.s3 import announced_gateway, new_bucket


@pytest.mark.release
@pytest.mark.parametrize("options", [(), ("--quota", "1GB")], ids=["unlimited", "quota"])
def test_one_person_creates_many_buckets_at_once(cluster, options):
    cluster.up("--no-search")
    s3 = announced_gateway(cluster, cluster.user("ann", *options)).client()
    with ThreadPoolExecutor(200) as pool:
        names = sorted(pool.map(new_bucket, [s3] * 2000))
    assert [each["Name"] for each in s3.list_buckets()["Buckets"]] == names
