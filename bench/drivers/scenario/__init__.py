"""The scoreboard: one measurement for each of the fourteen problems of a service that CloudSync is to replace.

PROBLEMS selects some by number, as in PROBLEMS="3 8". FILES (1,000,000) and LARGE_FILES (1,000) size problem 14.
"""

import os
import sys
import time
import traceback
from collections.abc import Callable

from measuring import print_load
from scenario import content, disaster, people, places
from scenario.row import Row

# Each measurement starts its own cluster, except that some problems share the same thousand users.
MEASUREMENTS: dict[tuple[int, ...], Callable[[], list[Row]]] = {
    (1,): places.upload,
    (2, 4, 8): people.thousand_users,
    (3,): content.listing,
    (5,): content.versions,
    (6,): content.search,
    (7,): content.photos,
    (9,): people.conflicts,
    (10,): places.regions,
    (11,): places.edge,
    (12,): people.editors,
    (13,): places.phone,
    (14,): disaster.lose_site,
}


def run() -> None:
    chosen = {int(number) for number in os.environ.get("PROBLEMS", "").split()}
    rows: list[Row] = []
    failed: list[int] = []
    started = time.monotonic()
    print_load()
    for numbers, measure in MEASUREMENTS.items():
        if chosen and chosen.isdisjoint(numbers):
            continue
        print(f"bench: after {time.monotonic() - started:.0f} s, problem", *numbers, file=sys.stderr, flush=True)
        try:
            measured = measure()
            print(*measured, sep="\n", file=sys.stderr, flush=True)
            rows += measured
        except Exception:
            traceback.print_exc()
            failed += numbers
    print("| | Problem | The service reports | CloudSync, nearly empty |\n|--:|---|---|---|")
    for row in sorted(rows, key=lambda row: row.number):
        print(row)
    print(f"\nThe run took {(time.monotonic() - started) / 60:.0f} minutes.")
    if failed:
        sys.exit(f"bench: problems {failed} have no result; the reason is above")
