"""Brings the data up to date. It runs before the web service starts, and may run again."""

import store

STEPS = [
    ("LPUSH", "entries", "Welcome to the guestbook."),
]

done = int(store.call("GET", "version") or 0)
for version, step in enumerate(STEPS[done:], done + 1):
    store.call(*step)
    store.call("SET", "version", str(version))
print(f"The data has version {max(done, len(STEPS))}.")
