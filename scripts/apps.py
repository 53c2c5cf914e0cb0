"""Support for accept-apps.sh: a download site, and a check of the journal."""

import json
import sys
import time
from collections import Counter
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

DOCUMENTS = ("notes.txt", "report.odt")


def site(content: bytes, count: int) -> None:
    """Prints the URL of a page that starts `count` downloads, each slow enough to exist as a partial file."""
    page = f"""<body><script>
        for (let number = 1; number <= {count}; number++) setTimeout(() => {{
            Object.assign(document.createElement("a"), {{href: `/${{number}}.zip`, download: ""}}).click();
        }}, number * 500);
    </script>""".encode()

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            is_file = self.path.endswith(".zip")
            body = content if is_file else page
            self.send_response(200)
            self.send_header("Content-Type", "application/zip" if is_file else "text/html")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            for start in range(0, len(body), 100_000):
                self.wfile.write(body[start : start + 100_000])
                time.sleep(0.1)

        def log_message(self, format: str, *args: object) -> None:
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    print(f"http://127.0.0.1:{server.server_port}/", flush=True)
    server.serve_forever()


def versions(saves: Counter[str], root: str) -> bool:
    """Checks `cloudsync watch` output on standard input. A path that is not in `saves` was saved once."""
    counts: Counter[str] = Counter()
    contents: dict[int, str] = {}
    newest: dict[int, int] = {}
    problems: list[str] = []
    for record in map(json.loads, sys.stdin):
        path, inode = record["path"].removeprefix(root), record["inode"]
        if path.endswith((".swp", ".crdownload")) or "/.~lock" in record["path"]:
            problems.append(f"{path} is a working file")
        if record.get("kind") != "file" or record["version"] <= newest.get(inode, 0):
            continue
        if record["content"] == contents.get(inode):
            problems.append(f"{path} got a version without a change")
        if path in DOCUMENTS and counts[path] > 0 and record["version"] == 1:
            problems.append(f"{path} lost its history")
        contents[inode], newest[inode] = record["content"], record["version"]
        counts[path] += 1
    for path, count in counts.items():
        limit = saves["code/.git/*" if path.startswith("code/.git/") else path] or 1
        if count > limit:
            problems.append(f"{path} has {count} versions for {limit} saves")
    problems += [f"{path} has no history" for path in DOCUMENTS if counts[path] < 2]
    documents = ", ".join(f"{path} {counts[path]} for {saves[path]} saves" for path in DOCUMENTS)
    print(*problems, f"{counts.total()} versions of {len(counts)} files; {documents}", sep="\n")
    return not problems


if __name__ == "__main__":
    if sys.argv[1] == "site":
        site(Path(sys.argv[2]).read_bytes(), int(sys.argv[3]))
    else:
        sys.exit(not versions(Counter(Path(sys.argv[2]).read_text().splitlines()), sys.argv[3]))
