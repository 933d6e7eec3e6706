"""Sends commands to Redis. A larger application would use a library for this."""

import socket
from pathlib import Path
from typing import Any, BinaryIO


def call(*command: str) -> Any:
    password = Path("/run/secrets/redis_password").read_text().strip()
    with socket.create_connection(("redis", 6379), timeout=5) as connection:
        connection.sendall(_encode("AUTH", password) + _encode(*command))
        with connection.makefile("rb") as answers:
            _read(answers)
            return _read(answers)


def _encode(*words: str) -> bytes:
    parts = [word.encode() for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)


def _read(answers: BinaryIO) -> Any:
    line = answers.readline().decode().strip()
    kind, rest = line[:1], line[1:]
    if kind == "*":
        return [_read(answers) for _ in range(int(rest))]
    if kind == "$":
        return None if rest == "-1" else answers.read(int(rest) + 2)[:-2].decode()
    if kind in ("+", ":"):
        return rest
    raise OSError(f"Redis answered: {line or 'nothing'}")
