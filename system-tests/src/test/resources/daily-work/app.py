"""A shop with a slow page, a broken page, and one that is both. It logs each error with the request's ID."""

import signal
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import psycopg

STATEMENTS = {
    "order": "INSERT INTO orders VALUES (%s)",
    "report": "SELECT pg_sleep(1.2), %s::text",
    "coupon": "SELECT 1 / 0, %s::text",
    "checkout": "SELECT 1 / length(pg_sleep(1.2)::text), %s::text",
}


class Shop(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        _, page, argument = self.path.partition("?")[0].split("/") if self.path.count("/") == 2 else ("", "", "")
        status = b"200 OK"
        if page in STATEMENTS:
            try:
                password = Path("/run/secrets/db_password").read_text()
                with psycopg.connect(host="db", user="postgres", password=password) as connection:
                    connection.execute(STATEMENTS[page], [argument])
            except psycopg.Error as error:
                print(self.headers["X-Request-Id"], error)
                status = b"500 Internal Server Error"
        self.wfile.write(b"HTTP/1.1 %s\r\nContent-Length: 0\r\n\r\n" % status)


signal.signal(signal.SIGTERM, lambda *_: sys.exit())
ThreadingHTTPServer(("", 8000), Shop).serve_forever()
