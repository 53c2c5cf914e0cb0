"""The web API against its OpenAPI document. EXAMPLES sets the number of requests per operation."""

import os

import pytest

from harness import environments
from harness.web_api import Browser, expect

CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance"
# The other tests of the API cover sign-out, redirects and responses that are not JSON.
EXCLUDED_PATHS = r"session|devices|password|live|sign-in|uploads(/{id})?$"


@pytest.mark.acceptance
@pytest.mark.environment("schemathesis")
def test_every_response_matches_the_openapi_document(cluster, sandbox, work):
    """schemathesis generates about a thousand valid and invalid requests."""
    cluster.up("--web", "127.0.0.1:0")
    ann = Browser(cluster.web)
    expect(ann.open_session("ann", cluster.create_account("ann").password), 200)
    (work / "api.json").write_bytes(expect(ann.request("GET", "/openapi.json"), 200).body)
    authorization = f"Authorization: Bearer {ann.cookie.partition('=')[2]}"
    result = sandbox.program(environments.program("schemathesis", "schemathesis")).attempt(
        *("run", "api.json", "--url", cluster.web, "-H", authorization, "--no-color", "--checks", CHECKS),
        *("--exclude-path-regex", EXCLUDED_PATHS, "--max-examples", os.environ.get("EXAMPLES", "15")),
    )
    print(result.output)
    assert result, "every response matches the OpenAPI document"
