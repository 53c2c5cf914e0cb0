"""Measures how often search puts the wanted file first, beside SQLite FTS5 and PostgreSQL.

The corpus is six manuals from Debian's packages. The queries in bench/relevance are model-labelled, and were written
before any tuning. Only `tuning.tsv` may be looked at while changing the ranking.

The peers get the text that CloudSync extracts, and the words of each file's name and folders in weighted fields. They
stem, take the last word as a prefix, and fall back to any of the words if no file has all.

Variables, with their defaults: RELEVANCE_SETS="tuning held-out", RELEVANCE_PARTS="cloudsync sqlite postgres",
RELEVANCE_MISSES=0; 1 lists the tuning queries whose file CloudSync does not put first.
"""

import json
import os
import re
import shutil
import sqlite3
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from find import Postgres, postgres
from harness import ROOT, Cluster, Sandbox, binary
from measuring import private_network, require_postgres, scratch, setting
from search_node import Api, SearchNode

SETS = os.environ.get("RELEVANCE_SETS", "tuning held-out").split()
PARTS = os.environ.get("RELEVANCE_PARTS", "cloudsync sqlite postgres").split()
HIT_COUNT = 5
# The folder, the package, the directory below /usr/share/doc, and the files.
MANUALS = [
    ("Handbook/English", "debian-handbook", "debian-handbook/html/en-US", "*.html"),
    ("Handbook/Deutsch", "debian-handbook", "debian-handbook/html/de-DE", "*.html"),
    ("Git", "git-doc", "git-doc", "*.txt"),
    ("Python", "python3.11-doc", "python3.11/html/_sources", "*.txt"),
    ("PostgreSQL", "postgresql-doc-15", "postgresql-doc-15/html", "*.html"),
    ("Debian policy", "debian-policy", "debian-policy/policy.html", "*.html"),
]

Search = Callable[[str], list[str]]


@dataclass(frozen=True)
class Document:
    """A file as the peers get it."""

    path: str
    name: str
    folders: str
    text: str


def words(text: str) -> list[str]:
    return re.findall(r"[^\W_]+", text)


def unpack_corpus(sandbox: Sandbox) -> Path:
    """Downloads the packages without installing them."""
    sandbox.run("apt-get", "download", *{package for _, package, _, _ in MANUALS})
    for package in sandbox.directory.glob("*.deb"):
        sandbox.run("dpkg", "--extract", package, "packages")
    corpus = sandbox.directory / "corpus"
    for folder, _, directory, pattern in MANUALS:
        top = sandbox.directory / "packages/usr/share/doc" / directory
        for file in (file for file in top.rglob(pattern) if not file.is_symlink()):
            copy = corpus / folder / file.relative_to(top)
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, copy)
    return corpus


def read_documents(sandbox: Sandbox, corpus: Path) -> list[Document]:
    files = sorted(file for file in corpus.rglob("*") if file.is_file())
    results = sandbox.program(binary()).attempt("-o", "json", "extract", *files).json()
    paths = [file.relative_to(corpus) for file in files]
    return [
        Document(f"/{path}", " ".join(words(path.name)), " ".join(words(str(path.parent))), result.get("text", ""))
        for path, result in zip(paths, results, strict=True)
    ]


def cloudsync(api: Api) -> Search:
    def search(query: str) -> list[str]:
        found = json.loads(api.request("GET", "search", q=query, limit=HIT_COUNT))
        return [hit["path"] for hit in found["hits"] + found.get("partial", [])]

    return search


def sqlite(documents: list[Document]) -> Search:
    database = sqlite3.connect(":memory:")
    database.execute("create virtual table files using fts5(path unindexed, name, folders, text, tokenize=porter)")
    database.executemany("insert into files values (?, ?, ?, ?)", [tuple(vars(each).values()) for each in documents])
    best = f"select path from files where files match ? order by bm25(files, 0, 10, 5, 1) limit {HIT_COUNT}"

    def search(query: str) -> list[str]:
        terms = [f'"{word}"' for word in words(query)]
        answers = (database.execute(best, [f"{joint.join(terms)}*"]).fetchall() for joint in (" AND ", " OR "))
        return [path for (path,) in next(filter(None, answers), [])]

    return search


def full_text_search(server: Postgres, documents: list[Document]) -> Search:
    server.sql("create table files (path text, words tsvector)")
    for document in documents:
        path, *fields = (value.replace("'", "''") for value in vars(document).values())
        language = "german" if "Deutsch" in path else "english"
        vectors = (
            f"setweight(to_tsvector('{language}', '{field}'), '{weight}')"
            for field, weight in zip(fields, "ABD", strict=True)
        )
        server.sql(f"insert into files values ('{path}', {' || '.join(vectors)})")

    def best(terms: str) -> list[str]:
        wanted = f"(to_tsquery('english', '{terms}') || to_tsquery('german', '{terms}'))"
        rank = f"ts_rank(words, {wanted}, 1)"
        return server.sql(f"select path from files where words @@ {wanted} order by {rank} desc limit {HIT_COUNT}")

    return lambda query: best(" & ".join(words(query)) + ":*") or best(" | ".join(words(query)) + ":*")


def measure(system: str, search: Search) -> None:
    """Prints the system's row."""
    cells = []
    for name in SETS:
        queries = [line.split("\t") for line in (ROOT / f"bench/relevance/{name}.tsv").read_text().splitlines()]
        answers = [(kind, query, path, search(query)) for kind, query, path in queries]
        cells += [sum(path in found[:top] for _, _, path, found in answers) / len(answers) for top in (1, HIT_COUNT)]
        if (system, name) == ("CloudSync", "tuning") and setting("RELEVANCE_MISSES", 0):
            print(*(answer for answer in answers if answer[2] not in answer[3][:1]), sep="\n")
    print(f"| {system} | {' | '.join(f'{cell:.1%}' for cell in cells)} |", flush=True)


def run() -> None:
    programs = require_postgres() if "postgres" in PARTS else None
    with scratch() as sandbox:
        corpus = unpack_corpus(sandbox)
        documents = read_documents(sandbox, corpus)
        print(f"{len(documents):,} files\n")
        print(f"| | {' | '.join(f'{name}: first | in the top five' for name in SETS)} |\n|---|{'--:|--:|' * len(SETS)}")
        with private_network():
            if "cloudsync" in PARTS:
                with scratch() as own:
                    node = SearchNode(Cluster(own), has_search=True)
                    node.user("put", corpus, "/")
                    size = node.settle(len(documents))["index_bytes"]
                    measure("CloudSync", cloudsync(node.connect()))
            if "sqlite" in PARTS:
                measure("SQLite FTS5", sqlite(documents))
            if programs:
                with postgres(programs) as server:
                    measure("PostgreSQL", full_text_search(server, documents))
    if "cloudsync" in PARTS:
        print(f"\nCloudSync's index has {size:,} bytes.")
