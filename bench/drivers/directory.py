"""Measures the reconciler, the people page, the picker and a leaver's end, with a small and a large directory.

PEOPLE sets the size of the large one (20,000). The small one has a tenth of that.
"""

import statistics
import sys
import urllib.request
from collections.abc import Callable
from functools import partial
from shutil import which

from harness import Cluster
from harness.directories import Employee, OpenLdap, applied, read_now, signed_in
from harness.scim import USERS, Scim
from harness.web_api import PASSWORD, Browser, expect, new_user
from measuring import TIMEOUT_SECONDS, print_load, private_network, running_seconds, scratch, setting, timed, until

PEOPLE, TEAM_SIZE, REQUEST_COUNT, PERIOD = setting("PEOPLE", 20_000), 20, 21, 10
FIRST_NAMES = ("Ann", "Bob", "Chen", "Dora", "Emil", "Fatma", "Gus", "Hana", "Ivan", "Jo")


def fill(slapd: OpenLdap, count: int) -> None:
    """Everybody is in one team, and in one group of all."""
    names = [f"person{number}" for number in range(count)]
    people = [slapd.person(name, cn=f"{FIRST_NAMES[at % 10]} Family{at // 10}") for at, name in enumerate(names)]
    teams = [slapd.group(f"Team {at}", names[at : at + TEAM_SIZE]) for at in range(0, count, TEAM_SIZE)]
    slapd.load("".join([*people, *teams, slapd.group("Everybody", names)]))


def commands(cluster: Cluster) -> int:
    """How many all partitions have applied."""
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
        f"http://127.0.0.1:{cluster.port + 2}/metrics"
    ) as page:
        return sum(int(line.split()[-1]) for line in page if line.startswith(b"cloudsync_partition_applied"))


def measure_read(cluster: Cluster, label: str, count: int) -> None:
    sync = partial(cluster.admin.json, "--timeout", TIMEOUT_SECONDS, "admin", "directory", "sync")
    written, cpu = commands(cluster), running_seconds(cluster.server)
    seconds = timed(sync)
    written, cpu = commands(cluster) - written, running_seconds(cluster.server) - cpu
    cost = f"{seconds:.2f} s, {1000 * cpu / count:.2f} ms of CPU a person, {written:,} commands"
    print(f"  {label}: {cost} ({cluster.report('directory', 'status')['summary']})")


def measure_requests(cluster: Cluster, label: str, request: Callable[[int], object]) -> None:
    before = running_seconds(cluster.server)
    times = [1000 * timed(request, number) for number in range(REQUEST_COUNT)]
    cpu = 1000 * (running_seconds(cluster.server) - before) / REQUEST_COUNT
    print(f"  {label}: {statistics.median(times):.0f} ms, at worst {max(times):.0f} ms, {cpu:.0f} ms of CPU")


def search(browser: Browser, endpoint: str, text: str) -> Callable[[int], object]:
    """It fails if it finds nobody."""
    return lambda _: browser.query(endpoint, q=text)["people"][0]


def measure_pages(cluster: Cluster) -> None:
    cluster.admin.attempt("group", "create", "cloudsync-administrators")
    cluster.admin("group", "add", "cloudsync-administrators", "person0")
    administrator, member = signed_in(cluster, "person0"), signed_in(cluster, "person1")
    for text in ("", "p", "ann", "ann family19"):
        measure_requests(cluster, f"people page, {text!r}", search(administrator, "/organisation/people", text))
        if text:
            measure_requests(cluster, f"picker, {text!r}", search(member, "/people", text))


def measure_scim(cluster: Cluster) -> None:
    scim, users = Scim(cluster), list[str]()
    group, measure = f"/Groups/{scim.add_group('Provided')}", partial(measure_requests, cluster)
    measure("SCIM, create a user", lambda number: users.append(scim.add_user(f"new{number}")))
    measure("SCIM, find one by userName", lambda number: scim.find("/Users", f'userName eq "new{number}"'))
    add = {"op": "add", "path": "members"}
    measure("SCIM, add a member", lambda at: expect(scim.patch(group, add | {"value": [users[at]]}), 204))
    print(f"  SCIM, list a page of users: {1000 * timed(scim.get, '/Users'):.0f} ms")
    new_user(cluster, "ann", "--email", "ann@example.test")
    ann, employee = scim.add_user("ann"), Employee.start(cluster, "ann", PASSWORD)
    assert employee.open_ways() == Employee.WAYS
    seconds = timed(scim.patch, f"{USERS}/{ann}", {"op": "replace", "path": "active", "value": False})
    assert employee.open_ways() == (), "all have ended with the reply"
    print(f"  SCIM, a leaver's {', '.join(Employee.WAYS)} end: {1000 * seconds:.0f} ms")


def measure_leaver(cluster: Cluster, slapd: OpenLdap) -> None:
    """The worst moment to leave is just after a read."""
    cluster.stop()
    slapd.feed(cluster, "--no-search", period=PERIOD)
    employee = Employee.start(cluster, "person2")
    last = cluster.wait_for("directory status", lambda status: status["applied"])["applied"]
    until(lambda: cluster.report("directory", "status")["applied"] != last, 0.1)
    slapd.disable("person2")
    seconds = timed(until, lambda: employee.web.get("/box/report.txt").status == 401, 0.1)
    assert employee.open_ways() == ()
    print(f"  LDAP with a period of {PERIOD} s, the same for one who leaves just after a read: {seconds:.1f} s")


def run() -> None:
    if not which("slapd", path="/usr/sbin"):
        sys.exit("bench: this part needs OpenLDAP: run `tools/setup.sh slow`")
    print_load()
    for count in (PEOPLE // 10, PEOPLE):
        with private_network(), scratch() as sandbox:
            cluster, slapd = Cluster(sandbox), OpenLdap(sandbox)
            fill(slapd, count)
            slapd.feed(cluster, "--no-search")
            assert read_now(cluster)["failure"], "the read at the start has found no server"
            slapd.start()
            print(f"{count:,} people in {count // TEAM_SIZE + 1:,} groups", flush=True)
            measure_read(cluster, "first read", count)
            assert applied(cluster)["problems"] == []
            measure_read(cluster, "unchanged", count)
            slapd.disable("person3")
            measure_read(cluster, "one leaver", count)
            measure_pages(cluster)
            measure_scim(cluster)
            measure_leaver(cluster, slapd)
