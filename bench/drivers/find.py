"""Compares search with PostgreSQL.

Both systems get the same names, documents, queries and writes, from the same client code, and return the best 20 hits,
with snippets for text. CloudSync is queried through its web API as a signed-in user, so its times include access checks
and paths. PostgreSQL has neither, and builds its indexes in bulk after loading.

Words are made up and follow Zipf's law. Queries leave out the 100 commonest, as a list of stop words would.

Variables, with their defaults: FIND_PARTS="cloudsync postgres uploads", FIND_NAMES=1000000, FIND_DOCUMENTS=100000,
FIND_ASKERS=8, FIND_SECONDS=15 for each kind of query, FIND_PAUSE_MS=0 between a client's queries, FIND_WRITES=20 a
second, FIND_UPLOAD_FILES=50000, FIND_UPLOAD_RUNS=3. The input files are kept in /dev/shm.
"""

import contextlib
import itertools
import json
import math
import multiprocessing
import os
import random
import shutil
import socket
import statistics
import struct
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Protocol

from harness import Cluster
from measuring import memory_bytes, print_load, private_network, require_postgres, scratch, setting, timed, until
from search_node import Api, SearchNode

PARTS = os.environ.get("FIND_PARTS", "cloudsync postgres uploads").split()
NAMES, DOCUMENTS = setting("FIND_NAMES", 1_000_000), setting("FIND_DOCUMENTS", 100_000)
ASKERS = setting("FIND_ASKERS", 8)
SECONDS = float(os.environ.get("FIND_SECONDS", 15))
PAUSE = float(os.environ.get("FIND_PAUSE_MS", 0)) / 1000
WRITES = float(os.environ.get("FIND_WRITES", 20))
UPLOAD_FILES, UPLOAD_RUNS = setting("FIND_UPLOAD_FILES", 50_000), setting("FIND_UPLOAD_RUNS", 3)
VOCABULARY, STOP_WORDS, DOCUMENT_WORDS, FOLDER_FILES, QUERIES = 100_000, 100, 300, 1000, 20_000

Figures = dict[str, str]


@dataclass(frozen=True)
class Query:
    """Words that must all match."""

    words: tuple[str, ...]
    is_text: bool
    has_typo: bool = False
    # As typed into the search box: each word may be in a name, a folder or a text.
    is_anywhere: bool = False


class Corpus:
    """Names, documents and queries, the same in every run."""

    def __init__(self) -> None:
        rng = random.Random(1)
        syllables = [a + b + c for a in "bdfghklmnprstvw" for b in "aeiou" for c in ("", "", "n", "r", "l")]
        words: dict[str, None] = {}
        while len(words) < VOCABULARY:
            words["".join(rng.choices(syllables, k=rng.randint(2, 4)))] = None
        self.stop_words = set(itertools.islice(words, STOP_WORDS))
        # Drawing from this table is several times faster than drawing with weights.
        self.table = [word for rank, word in enumerate(words, 1) for _ in range(2 * VOCABULARY // rank)]
        self.names = [rng.choices(self.table, k=2) for _ in range(NAMES)]

    def file_names(self) -> Iterator[str]:
        """Names in three common styles, of types that have neither text nor a thumbnail."""
        for number, (one, two) in enumerate(self.names):
            yield (f"{one} {two} {number}.zip", f"{one}{two.title()}{number}.mp3", f"{one}_{two}-{number}.dat")[
                number % 3
            ]

    def document(self, number: int) -> str:
        """The text of a document."""
        return " ".join(random.Random(number).choices(self.table, k=DOCUMENT_WORDS))

    def name_queries(self) -> list[Query]:
        """Equal shares of prefixes, middles, typos and word pairs, all taken from existing names."""
        rng, queries = random.Random(2), list[Query]()
        while len(queries) < QUERIES:
            one, two = rng.choice(self.names)
            if len(one) >= 6 and not self.stop_words & {one, two}:
                queries += [Query((one[:4],), False), Query((one[1:6],), False), Query((one, two), False)]
                queries.append(Query((f"{one[:-2]}x{one[-1]}",), False, has_typo=True))
        return queries

    def text_queries(self) -> list[Query]:
        """One or two words of an existing document."""
        rng, queries = random.Random(3), list[Query]()
        while len(queries) < QUERIES:
            words = [word for word in self.document(rng.randrange(DOCUMENTS)).split() if word not in self.stop_words]
            queries += [Query(tuple(rng.sample(words, count)), True) for count in (1, 2) * 5]
        return queries

    def mixed_queries(self) -> list[Query]:
        """Equal shares of name queries, text queries, half-typed words and three words that no text has together."""
        rng, queries = random.Random(4), list[Query]()
        for name, text in zip(self.name_queries(), self.text_queries(), strict=False):
            extra = rng.choice([word for word in rng.choices(self.table, k=50) if word not in self.stop_words])
            variants = [
                name.words,
                text.words,
                (*text.words[:-1], text.words[-1][:4]),
                (*text.words, *name.words[:1], extra),
            ]
            queries += [Query(words, True, is_anywhere=True) for words in variants]
        return queries


class Client(Protocol):
    """A connection to a system under test."""

    def search(self, query: Query) -> list[str]:
        """The names of the best 20 hits."""

    def write(self, name: str, text: str) -> None:
        """Stores a document durably."""


class CloudSync:
    """A client of the web API."""

    def __init__(self, url: str, token: str) -> None:
        self.api = Api(url, token)

    def search(self, query: Query) -> list[str]:
        fields = "both" if query.is_anywhere else "text" if query.is_text else "names"
        found = json.loads(self.api.request("GET", "search", q=" ".join(query.words), fields=fields, limit=20))
        return [hit["entry"]["name"] for hit in found["hits"]]

    def write(self, name: str, text: str) -> None:
        self.api.request("PUT", "content", text.encode(), path=f"/documents/{name}")


class Postgres:
    """A client of PostgreSQL's simple query protocol. All values are made of letters and digits, so none is escaped."""

    def __init__(self) -> None:
        self.socket = socket.create_connection(("127.0.0.1", 5432))
        self.source = self.socket.makefile("rb")
        self.exchange(b"", struct.pack("!I", 3 << 16) + b"user\0postgres\0\0")

    def exchange(self, kind: bytes, body: bytes) -> list[str]:
        """Sends a message and returns the first column of the resulting rows."""
        self.socket.sendall(kind + struct.pack("!I", len(body) + 4) + body)
        rows = []
        while True:
            kind, size = struct.unpack("!cI", self.source.read(5))
            body = self.source.read(size - 4)
            if kind == b"E":
                raise RuntimeError(body.replace(b"\0", b" ").decode())
            if kind == b"D":
                rows.append(body[6 : 6 + struct.unpack("!I", body[2:6])[0]].decode())
            if kind == b"Z":
                return rows

    def sql(self, statement: str) -> list[str]:
        """Runs a statement."""
        return self.exchange(b"Q", statement.encode() + b"\0")

    def search(self, query: Query) -> list[str]:
        words = " ".join(query.words)
        if query.is_text:
            wanted = f"plainto_tsquery('simple', '{words}')"
            matching = f"select name, body from documents where words @@ {wanted}"
            best = f"{matching} order by ts_rank(words, {wanted}) desc limit 20"
            return self.sql(f"select name, ts_headline('simple', body, {wanted}) from ({best}) best")
        matches = (
            f"'{words}' <% name" if query.has_typo else " and ".join(f"name ilike '%{word}%'" for word in query.words)
        )
        return self.sql(f"select name from names where {matches} order by similarity(name, '{words}') desc limit 20")

    def write(self, name: str, text: str) -> None:
        self.sql(f"insert into names values ('{name}'); insert into documents values ('{name}', '{text}')")


def search_loop(connect: Callable[[], Client], queries: list[Query]) -> list[tuple[float, bool]]:
    """Searches for the length of a phase. Returns each query's time and whether it found anything."""
    client, samples, end = connect(), [], time.monotonic() + SECONDS
    for query in itertools.cycle(queries):
        started = time.monotonic()
        if started > end:
            break
        is_found = bool(client.search(query))
        samples.append((time.monotonic() - started, is_found))
        time.sleep(PAUSE)
    return samples


def write(connect: Callable[[], Client], prefix: str, texts: list[str]) -> float:
    """Stores documents at a steady rate for the length of a phase. Returns the rate reached."""
    client, started, count = connect(), time.monotonic(), 0
    while count < len(texts) and time.monotonic() < started + SECONDS:
        client.write(f"{prefix}{count}.txt", texts[count])
        count += 1
        time.sleep(max(0, started + count / WRITES - time.monotonic()))
    return count / (time.monotonic() - started)


def probe(connect: Callable[[], Client], is_text: bool) -> list[float]:
    """Stores documents with a new word, and returns the times from each acknowledgement until it is found."""
    client, delays, end = connect(), list[float](), time.monotonic() + SECONDS
    rng = random.Random()

    def is_hit(name: str, query: Query) -> bool:
        return name in client.search(query)

    while time.monotonic() < end:
        word = "".join(rng.choices("cjqxyz", k=14))
        name = f"probe{len(delays)}.txt" if is_text else f"{word}.txt"
        client.write(name, word if is_text else "probe")
        delays.append(timed(until, partial(is_hit, name, Query((word,), is_text)), 0.02))
        # Without a random pause, every probe would start just after an index commit.
        time.sleep(rng.uniform(0, 0.5))
    return delays


def measure_queries(connect: Callable[[], Client], corpus: Corpus, with_mixed: bool = False) -> Figures:
    """Runs a phase for each kind of query, with writes going on."""
    figures: Figures = {}
    phases = [("name", corpus.name_queries()), ("text", corpus.text_queries())]
    for kind, queries in phases + ([("mixed", corpus.mixed_queries())] if with_mixed else []):
        texts = [corpus.document(DOCUMENTS + len(figures) * QUERIES + n) for n in range(int(WRITES * SECONDS))]
        share = len(queries) // ASKERS
        with ProcessPoolExecutor(ASKERS + 2, multiprocessing.get_context("fork")) as pool:
            askers = [pool.submit(search_loop, connect, queries[n * share : (n + 1) * share]) for n in range(ASKERS)]
            writer, prober = pool.submit(write, connect, kind, texts), pool.submit(probe, connect, kind != "name")
            samples = [sample for asker in askers for sample in asker.result()]
        times, delays = sorted(seconds * 1000 for seconds, _ in samples), prober.result()
        figures |= {
            f"{kind} query, p50": f"{statistics.median(times):.1f} ms",
            f"{kind} query, p99": f"{times[math.ceil(len(times) * 0.99) - 1]:.1f} ms",
            f"{kind} queries a second": f"{len(times) / SECONDS:,.0f}",
            f"{kind} queries with hits": f"{statistics.mean(is_found for _, is_found in samples):.1%}",
            f"writes a second beside {kind} queries": f"{writer.result():.0f}",
            f"new {kind} found after, median / worst": f"{statistics.median(delays):.2f} / {max(delays):.2f} s",
        }
    return figures


def load_figures(seconds: tuple[float, float], sizes: tuple[int, int]) -> Figures:
    """The cost of the names and of the documents."""
    return {
        "names stored and indexed a second": f"{NAMES / seconds[0]:,.0f}",
        "documents stored and indexed a second": f"{DOCUMENTS / seconds[1]:,.0f}",
        "index bytes per name": f"{sizes[0] / NAMES:,.0f}",
        "index bytes per document": f"{sizes[1] / DOCUMENTS:,.0f}",
    }


def write_tree(top: Path, files: Iterator[tuple[str, str]]) -> int:
    """Writes files into numbered folders. Returns the number of files and folders."""
    count = 0
    for count, (name, text) in enumerate(files, 1):
        folder = top / str((count - 1) // FOLDER_FILES)
        if count % FOLDER_FILES == 1:
            folder.mkdir(parents=True)
        (folder / name).write_bytes(text.encode())
    return count + math.ceil(count / FOLDER_FILES) + 1


def rows(table: Path) -> Iterator[tuple[str, str]]:
    """The names and texts in a table of tab-separated values."""
    with table.open() as lines:
        for line in lines:
            name, _, text = line.rstrip("\n").partition("\t")
            yield name, text


def measure_cloudsync(source: Path, corpus: Corpus) -> Figures:
    """Uploads the names, then the documents, and searches them."""
    with scratch() as sandbox:
        node = SearchNode(Cluster(sandbox), has_search=True)
        count, seconds, sizes = 0, [], []
        for part in ("names", "documents"):
            count += write_tree(source / part, rows(source / f"{part}.tsv"))
            started = time.monotonic()
            node.user("put", source / part, f"/{part}")
            stored = time.monotonic() - started
            jobs = node.settle(count)
            seconds.append(time.monotonic() - started)
            sizes.append(jobs["index_bytes"])
            print(f"{part}: stored after {stored:.1f} s, indexed after {seconds[-1]:.1f} s", file=sys.stderr)
            shutil.rmtree(source / part)
        figures = load_figures((seconds[0], seconds[1]), (sizes[0], sizes[1] - sizes[0]))
        figures["cached text bytes per document"] = f"{jobs['cache_bytes'] / DOCUMENTS:,.0f}"
        figures |= measure_queries(partial(CloudSync, node.cluster.web, node.token), corpus, with_mixed=True)
        return figures | {
            "peak memory of the whole node": f"{memory_bytes(node.cluster.server, 'VmHWM') / 1e6:,.0f} MB"
        }


@contextlib.contextmanager
def postgres(programs: Path) -> Iterator[Postgres]:
    """Runs a server with enough memory to hold all data."""
    settings = "-c shared_buffers=2GB -c maintenance_work_mem=1GB -c work_mem=64MB -c max_wal_size=8GB -c jit=off"
    # The default of 0.6 misses a typo in a short word.
    settings += " -c pg_trgm.word_similarity_threshold=0.5 -c unix_socket_directories="
    with scratch() as sandbox:
        shutil.chown(sandbox.directory, "postgres")
        as_user = sandbox.program("setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups")
        as_user(programs / "initdb", "-D", "data", "--auth=trust", "--no-locale", "-E", "UTF8")
        control = as_user.with_options(programs / "pg_ctl", "-D", "data")
        control("-l", "log", "-o", settings, "-w", "start")
        sandbox.cleanup.callback(control, "-m", "immediate", "stop")
        yield Postgres()


def measure_postgres(programs: Path, source: Path, corpus: Corpus) -> Figures:
    """Loads and searches the same data, with trigrams for names and full-text search for documents."""
    # The server reads the tables as its own user.
    source.chmod(0o755)
    with postgres(programs) as server:
        names = f"""create extension pg_trgm; create table names (name text); copy names from '{source}/names.tsv';
            create index by_name on names using gin (name gin_trgm_ops)"""
        # Keeping the vectors inside their rows makes ranking faster.
        documents = f"""create table documents (name text, body text,
                words tsvector generated always as (to_tsvector('simple', body)) stored)
                with (toast_tuple_target = 8160);
            copy documents (name, body) from '{source}/documents.tsv';
            create index by_words on documents using gin (words); insert into names select name from documents"""
        seconds = timed(lambda: server.sql(names))
        name_size = int(server.sql("select pg_relation_size('by_name')")[0])
        figures = load_figures(
            (seconds, timed(lambda: server.sql(documents))),
            (name_size, int(server.sql("select pg_relation_size('by_words')")[0])),
        )
        vectors = int(server.sql("select sum(pg_column_size(words)) from documents")[0])
        figures["cached text bytes per document"] = f"{vectors / DOCUMENTS:,.0f} (tsvector)"
        server.sql("vacuum analyze")
        server.sql("checkpoint")
        return figures | measure_queries(Postgres, corpus)


def measure_uploads(source: Path) -> str:
    """Uploads the same documents to new clusters, alternating between search off and on."""
    count = min(UPLOAD_FILES, DOCUMENTS)
    write_tree(source / "upload", itertools.islice(rows(source / "documents.tsv"), count))
    rates: dict[bool, list[float]] = {False: [], True: []}
    for has_search in (False, True) * UPLOAD_RUNS:
        with scratch() as sandbox:
            node = SearchNode(Cluster(sandbox), has_search)
            os.sync()
            rates[has_search].append(count / timed(node.user, "put", source / "upload", "/upload"))
    off, on = (f"{statistics.median(each):,.0f} ({min(each):,.0f} to {max(each):,.0f})" for each in rates.values())
    change = statistics.median(rates[True]) / statistics.median(rates[False]) - 1
    return f"Documents uploaded a second: {off} with search off, {on} with search on: {change:+.1%}"


def run() -> None:
    if unknown := set(PARTS) - {"cloudsync", "postgres", "uploads"}:
        sys.exit(f"bench: FIND_PARTS may contain cloudsync, postgres and uploads, but not {unknown.pop()}")
    programs = require_postgres() if "postgres" in PARTS else None
    print_load()
    with private_network(), scratch("/dev/shm") as source:
        compare(source.directory, programs)


def compare(source: Path, postgres_programs: Path | None) -> None:
    """Runs the chosen parts and prints a Markdown table."""
    corpus = Corpus()
    with (source / "names.tsv").open("w") as names, (source / "documents.tsv").open("w") as documents:
        names.writelines(f"{name}\n" for name in corpus.file_names())
        documents.writelines(f"document {number}.txt\t{corpus.document(number)}\n" for number in range(DOCUMENTS))
    size = (source / "documents.tsv").stat().st_size // DOCUMENTS
    print(f"{NAMES:,} names, {DOCUMENTS:,} documents of {size:,} bytes, {ASKERS} askers\n", flush=True)
    columns = {}
    if "cloudsync" in PARTS:
        columns["CloudSync"] = measure_cloudsync(source, corpus)
    if postgres_programs:
        columns["PostgreSQL"] = measure_postgres(postgres_programs, source, corpus)
    if columns:
        print(f"| | {' | '.join(columns)} |\n|---|{'--:|' * len(columns)}")
        for row in next(iter(columns.values())):
            print(f"| {row} | {' | '.join(figures.get(row, '') for figures in columns.values())} |", flush=True)
    if "uploads" in PARTS:
        print(f"\n{measure_uploads(source)}")
