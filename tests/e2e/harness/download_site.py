"""A web page that starts downloads, each slow enough to exist as a partial file."""

import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from harness.programs import Sandbox

PIECE_SIZE = 100_000


def serve_downloads(sandbox: Sandbox, content: bytes, count: int) -> str:
    """Returns the URL of a page that downloads the content as 1.zip to COUNT.zip."""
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
            for start in range(0, len(body), PIECE_SIZE):
                self.wfile.write(body[start : start + PIECE_SIZE])
                time.sleep(0.1)

        def log_message(self, format: str, *args: object) -> None:
            pass

    server = sandbox.cleanup.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), Handler))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    sandbox.cleanup.callback(server.shutdown)
    return f"http://127.0.0.1:{server.server_port}/"
