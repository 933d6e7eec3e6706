"""Counts visits. Each request opens a new database connection, so a wrong password shows at once."""

import os
import socket
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg


def query(statement):
    with psycopg.connect(os.environ["DATABASE_URL"], connect_timeout=10) as connection:
        cursor = connection.execute(statement)
        return cursor.fetchone()[0] if cursor.description else None


class Visits(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        body = b"visit %d\n" % query("INSERT INTO visits DEFAULT VALUES RETURNING id")
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)


if sys.argv[1:] == ["check"]:
    socket.create_connection(("127.0.0.1", 8000), timeout=10).close()
    query("SELECT 1")
else:
    # The lock keeps two replicas from creating the table at once.
    query("""DO $$ BEGIN
        PERFORM pg_advisory_xact_lock(1);
        CREATE TABLE IF NOT EXISTS visits (id bigserial PRIMARY KEY, login name DEFAULT session_user);
    END $$""")
    ThreadingHTTPServer(("", 8000), Visits).serve_forever()
