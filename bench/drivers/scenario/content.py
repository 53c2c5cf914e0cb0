"""The problems of one user's files: listings, versions, search and thumbnails."""

import random
import time
from functools import partial

import find
import thumbnails
from harness import Cluster
from harness.repeating import Repeating
from measuring import private_network, scratch, timed
from scenario.row import Row, duration
from search_node import SearchNode


def listing() -> list[Row]:
    with private_network(), scratch() as sandbox:
        node, folder = SearchNode(Cluster(sandbox), has_search=True), sandbox.directory / "folder"
        folder.mkdir()
        for number in range(10_100):
            (folder / f"report {number}.dat").write_text(str(number))
        node.user("put", folder, "/folder")
        reader, writer = node.connect(), node.connect()
        writing = Repeating(sandbox, lambda at: writer.request("PUT", "content", b"x", path=f"/folder/new {at}.dat"))
        times, stale_count = [], 0
        for number in range(100):
            writing.wait_for_more(1)
            node.user("rm", f"/folder/report {number}.dat")
            deleted, added = f"report {number}.dat".encode(), f"new {writing.count}.dat".encode()
            started = time.monotonic()
            names = reader.request("GET", "entries/all", path="/folder")
            times.append(time.monotonic() - started)
            assert b"report 10099.dat" in names
            stale_count += deleted in names or added not in names
        added_count = writing.stop()
    stale = f"{stale_count} of 100 listings miss the latest addition or deletion"
    result = f"{duration(max(times))} at worst, while {added_count:,} files are added; {stale}"
    return [Row(3, "List a folder of 10,000 files while a client writes into it", "10 to 15 s, and stale", result)]


def versions() -> list[Row]:
    count, rng = 1000, random.Random(5)
    document = bytearray(rng.randbytes(5_000_000))
    with private_network(), scratch() as sandbox:
        cluster = Cluster(sandbox)
        node, file = SearchNode(cluster, has_search=False), sandbox.directory / "document"
        place = len(document) // 2
        for number in range(count):
            # A writer types on, and now and then goes elsewhere.
            place = rng.randrange(len(document)) if number % 10 == 0 else place + 200
            document[place:place] = rng.randbytes(200)
            file.write_bytes(document)
            node.user("put", file, "/document")
        stored = cluster.admin.json("du", "/")["cluster"]["unique_bytes"]
        seconds = timed(node.user, "history", "/document")
        kept = len(node.user.json("history", "/document"))
        assert node.user("cat", "/document").stdout == document
    whole = count * (len(document) - count * 100)
    reported = f"{whole / 1e9:.1f} GB; the history times out"
    result = f"{stored / 1e6:.0f} MB before any expire; {kept:,} versions are listed in {duration(seconds)}"
    return [Row(5, "Save a document of 5 MB 1,000 times", reported, result)]


def search() -> list[Row]:
    corpus, count = find.Corpus(), 20_000
    with private_network(), scratch() as sandbox:
        node, folder = SearchNode(Cluster(sandbox), has_search=True), sandbox.directory / "documents"
        name_count = find.write_tree(folder, ((f"{number}.txt", corpus.document(number)) for number in range(count)))
        node.user("put", folder, "/documents")
        node.settle(name_count)
        connect = partial(find.CloudSync, node.cluster.web, node.token)
        client, queries = connect(), [find.Query((word,), is_text=True) for word in corpus.stop_words]
        slowest = max(timed(client.search, query) for query in queries)
        assert all(len(client.search(query)) == 20 for query in queries)
        delay = max(find.probe(connect, is_text=True))
    problem = f"Search {count:,} documents for each of the 100 commonest words"
    return [
        Row(6, problem, "10 to 20 s", f"{duration(slowest)} at worst"),
        Row(6, "Find the text of a new file", "After 2 to 3 h", f"After {duration(delay)} at worst"),
    ]


def photos() -> list[Row]:
    thumbnails.require_vips()
    with private_network(), scratch() as sandbox, scratch("/dev/shm") as source:
        thumbnails.make_photos(source.directory, 1000)
        node = SearchNode(Cluster(sandbox), has_search=True)
        started = time.monotonic()
        node.user("put", source.directory, "/photos")
        uploaded = time.monotonic() - started
        thumbnails.wait_for_placeholders(node)
        seconds = time.monotonic() - started
    result = f"{duration(seconds)}, with their upload of {duration(uploaded)}"
    return [Row(7, "Thumbnails of 1,000 photos of 12 megapixels", "30 to 60 min", result)]
