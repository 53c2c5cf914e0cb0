"""A plugin for Ceph's suite that makes each of its buckets a folder bucket, which only an administrator can create."""

import json
import os
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest
from botocore.client import BaseClient  # type: ignore[import-untyped]

ADMIN = json.loads(os.environ["ADMIN_COMMAND"])
call = BaseClient._make_api_call


def change_namespace(*arguments: str) -> bool:
    return subprocess.run([*ADMIN, "admin", "namespace", *arguments], capture_output=True, check=False).returncode == 0


def call_on_folders(client: Any, operation: str, parameters: dict[str, Any]) -> Any:
    if operation != "CreateBucket":
        return call(client, operation, parameters)
    name, before = parameters["Bucket"], client.list_buckets()
    answer = call(client, operation, parameters)
    if all(bucket["Name"] != name for bucket in before["Buckets"]):
        assert parameters.keys() <= {"Bucket", "ACL"}, "a folder bucket is created without settings"
        client.delete_bucket(Bucket=name)
        assert change_namespace("create", name, "--owner", f"user/{before['Owner']['ID']}")
        if "ACL" in parameters:
            client.put_bucket_acl(**parameters)
    return answer


@pytest.fixture(scope="session", autouse=True)
def folder_buckets() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(BaseClient, "_make_api_call", call_on_folders)
        # The suite cleans up by deleting single versions.
        patch.setattr("s3tests.functional.nuke_bucket", lambda _, name: change_namespace("delete", name, "--yes"))
        yield
