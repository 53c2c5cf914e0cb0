"""The web app in a real browser."""

import os

from harness import ROOT
from harness.programs import CACHE


def test_two_users_and_a_guest_use_the_web_app(cluster, sandbox):
    """The steps are in apps/web/smoke. `tools/web.sh` must have run once, because it installs packages."""
    cluster.up("--web", "127.0.0.1:0")
    web = sandbox.program(ROOT / "tools/web.sh").with_env(
        CLOUDSYNC_CACHE=CACHE,
        CLOUDSYNC_WEB_URL=cluster.web,
        ANN_PASSWORD=cluster.create_account("ann", "--name", "Ann Lee").password,
        BOB_PASSWORD=cluster.create_account("bob").password,
    )
    if browser := os.environ.get("CLOUDSYNC_BROWSER"):
        web = web.with_env(CLOUDSYNC_BROWSER=browser)
    # In the background, so that the browser ends with the test even if it hangs.
    scenarios = web.spawn("test")
    assert scenarios.wait() == 0, scenarios.output
