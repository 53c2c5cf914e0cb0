"""Ceph's S3 compatibility tests (docs/reference/s3-tests.md). S3_TESTS names a checkout of ceph/s3-tests."""

import configparser
import json
import os
from collections import Counter
from pathlib import Path
from xml.etree import ElementTree

import pytest

from harness import ROOT, environments
from harness.s3 import create_key

SUITE = os.environ.get("S3_TESTS")
DAY_SECONDS = 10
# It counts buckets, so no other case may run beside it.
SOLITARY = "test_list_buckets_paginated"

pytestmark = [
    pytest.mark.acceptance,
    pytest.mark.environment("s3-tests"),
    pytest.mark.skipif(not SUITE, reason="S3_TESTS is not set"),
]


def write_settings(cluster, port):
    settings = configparser.RawConfigParser({"host": "127.0.0.1", "port": port, "is_secure": "False"})
    for login in ("main", "alt", "tenant"):
        key = create_key(cluster.user(login))
        user = {"user_id": login, "display_name": login, "email": f"{login}@example.com"}
        settings[f"s3 {login}"] = user | {"access_key": key.access_key, "secret_key": key.secret_key}
    # Two cases name it in a policy.
    cluster.create_account("s3tenant1")
    settings["s3 main"].update(api_name="default", lc_debug_interval=str(DAY_SECONDS))
    settings["s3 tenant"]["tenant"] = "tenant"
    for section in ("iam", "iam root", "iam alt root"):
        settings[section] = settings["s3 alt"]
    with (cluster.work / "s3tests.conf").open("w") as file:
        settings.write(file)
    return cluster.work / "s3tests.conf"


def passing(report):
    """The number of passing variants of each case."""
    cases = ElementTree.parse(report).iter("testcase")
    return Counter(case.get("name").removeprefix("test_").partition("[")[0] for case in cases if not len(case))


def listed(name):
    lines = (ROOT / "docs/reference" / name).read_text().splitlines()
    cases = (line.partition(" ") for line in lines if not line.startswith("#"))
    return Counter({name: int(variants.strip("()") or 1) for name, _, variants in cases})


@pytest.mark.timeout(3600)
@pytest.mark.parametrize("has_folders", [False, True], ids=["objects", "folders"])
def test_the_listed_cases_of_the_ceph_suite_pass(cluster, sandbox, work, has_folders):
    port = cluster.port + 2
    cluster.up("--s3", "off")
    settings = write_settings(cluster, port)
    cluster.stop()
    cluster.serve("[meta]", f"expiry_day = {DAY_SECONDS}", "[s3]", f'listen = "127.0.0.1:{port}"', 'region = "default"')
    suite = sandbox.program(environments.program("s3-tests", "pytest"), "-q", "--tb=line", "-p", "no:cacheprovider")
    suite = suite.with_options(Path(SUITE).resolve() / "s3tests/functional/test_s3.py")
    suite = suite.with_env(S3TEST_CONF=settings, AWS_DEFAULT_REGION="default")
    if has_folders:
        admin = cluster.cloudsync.with_options("--credentials", cluster.credentials)
        suite = suite.with_options("-p", "folder_buckets")
        suite = suite.with_env(PYTHONPATH=ROOT / "tests/e2e/ceph", ADMIN_COMMAND=json.dumps(admin.command))

    suite.attempt("--junitxml", "solitary.xml", "-k", SOLITARY)
    print(suite.attempt("--junitxml", "rest.xml", "-k", f"not {SOLITARY}", "--numprocesses", 16).output)
    passed = passing(work / "solitary.xml") + passing(work / "rest.xml")
    exempt = listed("s3-tests-objects-only.txt") if has_folders else Counter()
    assert listed("s3-tests-passing.txt") - exempt - passed == Counter(), "every listed case passes"
