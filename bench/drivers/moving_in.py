"""Times `admin import` beside rclone, and moves a model of the scenario's system while that is in use.

Variables, with their defaults: IMPORT_FILES=10000; for the part `move`, MOVE_PEOPLE=200 and MOVE_FILES=100000.
"""

import contextlib
import hashlib
import json
import os
import random
import re
import signal
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from find import postgres
from harness import ROOT, Cluster, Program
from harness.baseline import random_files
from harness.outside_buckets import access_to, start_minio
from harness.s3 import announced_gateway, new_bucket
from measuring import (
    memory_bytes,
    print_load,
    private_network,
    require,
    require_postgres,
    scratch,
    setting,
    timed,
    until,
)

FILE_SIZE = 20_000
PIECE_SIZE = 4_000_000
# Versions draw their content from this many, since a bucket takes long to fill. Each is read as often as it is named.
CONTENT_COUNT = 2000
SCHEMA = """
CREATE EXTENSION pgcrypto;
CREATE TABLE contents (id int PRIMARY KEY, size int, sha256 text, piece_count int);
CREATE TABLE users AS SELECT id, 'user' || id login, 'User ' || id AS name, 'user' || id || '@example.org' email,
  crypt('password ' || id, gen_salt('bf', 5)) password_hash, false disabled FROM generate_series(0, :people - 1) id;
CREATE TABLE groups AS SELECT id, 'Team ' || id AS name FROM generate_series(0, 9) id;
CREATE TABLE members AS SELECT id user_id, id % 10 group_id FROM users;
CREATE TABLE folders AS SELECT id, id / 10 owner_id, 'Folder ' || id AS name,
  CASE WHEN id % 10 > 4 THEN id - 5 END parent_id FROM generate_series(0, 10 * :people - 1) id;
CREATE TABLE files AS SELECT id, id % (10 * :people) / 10 owner_id, id % (10 * :people) folder_id,
  'File ' || id AS name FROM generate_series(0, :files - 1) id;
CREATE TABLE saves AS SELECT files.id * 100::bigint + number id, files.id file_id, number,
  (owner_id + number - 1) % :people author_id, timestamptz '2020-01-01Z' + number * interval '1 day' saved_at,
  (files.id + 7 * number) % :contents content_id
  FROM files, generate_series(1, CASE WHEN files.id % 11 = 0 THEN 3 ELSE 1 END) number;
CREATE UNIQUE INDEX ON saves (id);
CREATE INDEX ON saves (file_id);
CREATE VIEW versions AS SELECT saves.*, size, sha256 FROM saves JOIN contents c ON c.id = content_id;
CREATE VIEW pieces AS SELECT saves.id version_id, position, c.id || '/' || position AS key
  FROM saves JOIN contents c ON c.id = content_id, generate_series(0, piece_count - 1) position;
CREATE TABLE shares AS
  SELECT id * 10 folder_id, (id + 1) % :people user_id, NULL::int group_id, true can_write FROM users
  UNION ALL SELECT id * 10 + 1, NULL, (id + 3) % 10, false FROM users WHERE id % 5 = 0;
CREATE TABLE links AS SELECT id, id file_id, NULL::timestamptz expires_at FROM files WHERE id % 5000 = 1;
ANALYZE;
"""
# A version, a new file, a move, a deletion, a renamed folder, a share that goes to somebody else, and a password.
CHANGES = """
BEGIN;
INSERT INTO saves SELECT max(id) + 1, file_id, max(number) + 1, 0, now(), :n % :contents FROM saves
  WHERE file_id = :n GROUP BY file_id;
INSERT INTO files SELECT :files + :n, owner_id, folder_id, 'New ' || id FROM files WHERE id = :n;
INSERT INTO saves SELECT id * 100::bigint, id, 1, owner_id, now(), 5 FROM files WHERE id = :files + :n;
UPDATE files SET folder_id = owner_id * 10 + (folder_id + 1) % 10 WHERE id = :n + 1;
DELETE FROM files WHERE id = :n + 2;
UPDATE folders SET name = name || '+' WHERE id = :n % (10 * :people);
UPDATE shares SET user_id = (folder_id / 10 + 2) % :people WHERE folder_id = :n / 10 % :people * 10;
UPDATE users SET password_hash = crypt('password ' || id, gen_salt('bf', 5)) WHERE id = :n / 10 % :people;
COMMIT;
"""
REACH = """
SELECT DISTINCT u.login, f.name FROM users u, shares s JOIN folders f ON f.id = folder_id
  WHERE u.id <> f.owner_id AND (u.id = user_id OR group_id IN (SELECT group_id FROM members m WHERE m.user_id = u.id))
"""


def import_pass(admin: Program, *arguments: str | Path) -> tuple[float, int, Any]:
    """Seconds, the most memory, and the report."""
    running, peaks = admin.spawn("-o", "json", "admin", "import", *arguments), [0]

    def has_ended() -> bool:
        with contextlib.suppress(OSError, IndexError):
            peaks.append(memory_bytes(running, "RssAnon"))
        return not running.is_running

    seconds = timed(until, has_ended, 0.05)
    assert running.out.stat().st_size, running.output
    return seconds, max(peaks), json.loads(running.out.read_text())


def counts(report: Any) -> dict[str, int]:
    return {name: count for name, count in (report["counts"] | report["finding_counts"]).items() if count}


def run() -> None:
    require("rclone")
    print_load()
    count = setting("IMPORT_FILES", 10_000)
    with scratch() as sandbox:
        cluster = Cluster(sandbox)
        cluster.up("--no-search")
        gateway = announced_gateway(cluster, cluster.user("ann"))
        rclone = sandbox.program("rclone", "--s3-provider=Other", f"--s3-endpoint={gateway.url}", "--transfers=32")
        rclone = rclone.with_env(
            RCLONE_S3_ACCESS_KEY_ID=gateway.key.access_key, RCLONE_S3_SECRET_ACCESS_KEY=gateway.key.secret_key
        )
        files = random_files(sandbox.directory / "rclone", [FILE_SIZE] * count)
        seconds = timed(rclone, "copy", "--s3-no-head", files, f":s3:{new_bucket(gateway.client())}")
        print(f"rclone copy, {count:,} files of {FILE_SIZE // 1000} kB: {seconds:.1f} s", flush=True)
        for factor in (1, 10):
            source = sandbox.directory / f"import-{factor}"
            for part in range(factor):
                random_files(source / str(part), [FILE_SIZE] * count)
            for title in ("import", "again"):
                seconds, peak, report = import_pass(cluster.admin, source, "--user", "ann", "--into", f"/{factor}")
                print(f"{title}, {factor * count:,} files: {seconds:.1f} s, {peak / 1e6:.0f} MB; {counts(report)}")


def fill_bucket(s3: Any, sql: Callable[..., str]) -> None:
    """Most contents are small, and a few have two pieces."""
    s3.create_bucket(Bucket="pieces")

    def store(number: int) -> str:
        size = 5_000_000 if number == 0 else min(PIECE_SIZE, int(random.Random(number).lognormvariate(8, 1.5)) + 1)
        data, starts = os.urandom(size), range(0, size, PIECE_SIZE)
        for position, start in enumerate(starts):
            s3.put_object(Bucket="pieces", Key=f"{number}/{position}", Body=data[start : start + PIECE_SIZE])
        return f"({number}, {size}, '{hashlib.sha256(data).hexdigest()}', {len(starts)})"

    with ThreadPoolExecutor(4) as pool:
        sql(f"INSERT INTO contents VALUES {', '.join(pool.map(store, range(CONTENT_COUNT)))}; ANALYZE;")


def check_people(cluster: Cluster, people_count: int, sql: Callable[..., str]) -> None:
    address = cluster.create_account("visitor").cluster

    def reach(number: int) -> set[str]:
        login = f"user{number}"
        person = cluster.acting_as(login)
        person("login", login, "--cluster", address, "--password-stdin", stdin=f"password {number}")
        return {f"{login}|{it['name']}" for it in person.json("shared") if it["owner"] != f"user/{login}"}

    with ThreadPoolExecutor(2) as pool:
        found = set[str]().union(*pool.map(reach, range(people_count)))
    wanted = set(sql(REACH).splitlines())
    assert found == wanted, sorted(found ^ wanted)[:20]
    print(f"{people_count} people signed in with their old passwords, and reach exactly their {len(found)} shares")


def run_move() -> None:
    programs, people_count, file_count = require_postgres(), setting("MOVE_PEOPLE", 200), setting("MOVE_FILES", 100_000)
    (script,) = re.findall(r"```sql\n(.*?)```", (ROOT / "docs/operations/moving-in.md").read_text(), re.DOTALL)
    print_load()
    with private_network(), postgres(programs), scratch() as sandbox:
        cluster, minio, export = Cluster(sandbox), start_minio(sandbox), sandbox.directory / "export.jsonl"
        psql = sandbox.program(programs / "psql", "-qAt", "-h", "127.0.0.1", "-U", "postgres", "-vON_ERROR_STOP=1")
        psql = psql.with_options(f"-vpeople={people_count}", f"-vfiles={file_count}", f"-vcontents={CONTENT_COUNT}")

        def sql(text: str, *options: str) -> str:
            return psql(*options, stdin=text).text

        sql(SCHEMA)
        fill_bucket(minio.client(), sql)
        cluster.up("--no-search")
        admin, is_over = cluster.admin.with_env(**access_to(minio.url)), threading.Event()

        def use() -> int:
            numbers = iter(range(10, file_count, 10))
            while not is_over.wait(0.5) and (number := next(numbers, 0)):
                sql(CHANGES, f"-vn={number}")
            return next(numbers, file_count) // 10 - 1

        def step(title: str, *options: str) -> Any:
            export.write_text(sql(script))
            seconds, peak, report = import_pass(admin, export, *options)
            print(f"{title}: {seconds:.0f} s, {peak / 1e6:.0f} MB; {counts(report)}", flush=True)
            return report

        def imported_count() -> int:
            return sum(it["files"] for it in cluster.admin.json("admin", "namespace", "list"))

        with ThreadPoolExecutor(1) as pool:
            writing = pool.submit(use)
            try:
                for share, kills_node in ((0.1, False), (0.3, True)):
                    export.write_text(sql(script))
                    running = admin.spawn("admin", "import", export, "--yes")
                    until(lambda: not running.is_running or imported_count() > share * file_count, 1)  # noqa: B023
                    if kills_node:
                        cluster.stop(signal.SIGKILL)
                        cluster.up("--no-search")
                    running.stop(signal.SIGKILL)
                    print(f"killed the import{' and the node' * kills_node} at {imported_count():,} files", flush=True)
                step("resumed", "--yes")
                step("caught up", "--yes")
            finally:
                is_over.set()
        print(f"the old system took {writing.result()} rounds of changes meanwhile")
        step("last pass", "--yes")
        assert set(counts(step("verified", "--verify"))) == {"unchanged"}
        check_people(cluster, people_count, sql)
        cluster.acting_as("user0")("put", "-", "/Folder 3/File 3", stdin="planted")
        (found,) = step("verified after planting an edit", "--verify", "--user", "user0")["findings"]
        print(f"found: {found['subject']}: {found['text']}")
