"""Shows the guestbook's entries, and takes new ones."""

import html
import os
import signal
import socket
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from string import Template
from urllib.parse import parse_qs

import store

BODY_BYTES_MAX = 4096
PAGE = Template(Path("site/index.html").read_text(encoding="utf-8"))


class Guestbook(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        if self.path == "/health":
            self.answer(200, "ok\n")
        elif self.path == "/":
            entries = store.call("LRANGE", "entries", "0", "49")
            page = PAGE.substitute(
                title=html.escape(os.environ["TITLE"]),
                entries="\n".join(f"<li>{html.escape(entry)}</li>" for entry in entries),
                replica=socket.gethostname(),
            )
            self.answer(200, page)
        else:
            self.answer(404, "Not found.\n")

    def do_POST(self) -> None:
        length = self.headers.get("Content-Length", "")
        if not length.isdecimal() or int(length) > BODY_BYTES_MAX:
            self.answer(413, f"An entry may have {BODY_BYTES_MAX} bytes.\n")
            return
        for entry in parse_qs(self.rfile.read(int(length)).decode(errors="replace")).get("entry", []):
            store.call("LPUSH", "entries", entry)
        self.send_response(303)
        self.send_header("Location", "/")
        self.end_headers()

    def answer(self, status: int, text: str) -> None:
        self.send_response(status)
        self.send_header("Content-Type", "text/html; charset=utf-8")
        self.end_headers()
        self.wfile.write(text.encode())


if store.call("GET", "version") is None:
    sys.exit("The migration has not run.")
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
ThreadingHTTPServer(("", 8000), Guestbook).serve_forever()
