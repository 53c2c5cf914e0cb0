"""The web app in a real browser."""

import os

from harness import ROOT
from harness.programs import CACHE, binary


def test_two_users_and_a_guest_use_the_web_app(sandbox):
    """The steps are in apps/web/smoke, which starts its own node. `tools/web.sh` must have installed its packages."""
    web = sandbox.program(ROOT / "tools/web.sh").with_env(CLOUDSYNC_CACHE=CACHE, CLOUDSYNC_BIN=binary())
    if browser := os.environ.get("CLOUDSYNC_BROWSER"):
        web = web.with_env(CLOUDSYNC_BROWSER=browser)
    # In the background, so that the browser and the node end with the test even if it hangs.
    scenarios = web.spawn("test", "smoke/")
    assert scenarios.wait() == 0, scenarios.output
