"""MinIO's client, and a page in Chromium."""

import json

import pytest

from harness.http_server import HttpServer, Reply
from harness.outside_buckets import conda_program, start_minio
from harness.s3 import new_bucket, read
from harness.trees import write_random

pytestmark = [pytest.mark.acceptance, pytest.mark.parametrize("gateway", ["ip"], indirect=True)]

PAGE = """<body><script>
const form = %s, body = new FormData(), request = new XMLHttpRequest();
for (const field of Object.entries(form.fields)) body.append(...field);
body.append('file', new Blob(['from a page']));
request.open('POST', form.url, false);
request.send(body);
document.body.append(`status ${request.status}`);
</script>"""


def test_mc_pipes_and_mirrors_from_minio(sandbox, work, gateway, s3, bucket):
    minio = start_minio(sandbox)
    hosts = {
        f"MC_HOST_{name}": f"http://{each.key.access_key}:{each.key.secret_key}@{each.host}"
        for name, each in [("old", minio), ("new", gateway)]
    }
    mc = sandbox.program(conda_program(sandbox, "mc", "minio-client", "2025.08.13.08.35.41")).with_env(
        HOME=work, **hosts
    )
    source = f"old/{new_bucket(minio.client())}"
    write_random(work / "large", 18 << 20)
    mc("cp", "large", source)
    mc("mirror", source, f"new/{bucket}")
    mc("pipe", f"new/{bucket}/piped", stdin="hi")
    assert [read(s3, bucket, key) for key in ("large", "piped")] == [(work / "large").read_bytes(), b"hi"]


def test_a_page_sees_its_presigned_form_succeed(sandbox, work, s3, bucket):
    page = (PAGE % json.dumps(s3.generate_presigned_post(bucket, "k"))).encode()
    site = HttpServer(sandbox, lambda _: Reply(200, page, {"Content-Type": "text/html"}))
    rule = {"AllowedOrigins": [site.url], "AllowedMethods": ["POST"]}
    s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": [rule]})
    chromium = sandbox.program("chromium", "--headless", "--no-sandbox", f"--user-data-dir={work}/profile")
    assert "status 204" in chromium("--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--dump-dom", site.url)
    assert read(s3, bucket, "k") == b"from a page"
