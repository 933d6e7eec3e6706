import assert from "node:assert/strict";
import { test } from "node:test";
import { copyFlags, copyRequest, KEEP_EXPIRY, NO_EXPIRY } from "../main/web/text/copy";
import { emptyLog, REQUESTS_MAX, requestReader } from "../main/web/text/requests";

function read(lines, pieceBytes) {
  const log = emptyLog();
  const take = requestReader(log);
  const all = Buffer.from(lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
  for (let at = 0; at < all.length; at += pieceBytes) take(all.subarray(at, at + pieceBytes));
  return log;
}

test("a search's result is the same however its stream is cut", () => {
  const lines = [
    { Warning: "w1 is down" },
    { Notice: "w2 has deleted older requests" },
    { Truncated: true },
    { Request: { Path: "/日🙂\n" } },
    { Warning: "w1 is down" },
    { Error: "no leader" },
  ];
  for (let pieceBytes = 1; pieceBytes < 40; pieceBytes++) {
    assert.deepEqual(read(lines, pieceBytes), {
      requests: [{ Path: "/日🙂\n", key: 1 }],
      warnings: ["w1 is down"],
      notices: ["w2 has deleted older requests"],
      isTruncated: true,
      error: "no leader",
    });
  }
});

test("a follower keeps the latest requests, and says that it has dropped others", () => {
  const lines = Array.from({ length: REQUESTS_MAX + 1 }, (_, index) => ({ Request: { Bytes: index } }));
  assert.equal(read(lines.slice(1), 999).isTruncated, false);
  const { requests, isTruncated } = read(lines, 999);
  assert.deepEqual([requests.length, requests[0].Bytes, isTruncated], [REQUESTS_MAX, 1, true]);
});

test("a copy's request and its command name the same time and expiry", () => {
  const choice = { source: " shop ", time: "2027-01-09T03:00:00", expiry: "In 7 days" };
  const { DataFrom, ExpiresAfter } = copyRequest(choice);
  assert.equal(Date.parse(DataFrom.Time), new Date(2027, 0, 9, 3).getTime());
  assert.equal(ExpiresAfter, 168 * 3600e9);
  assert.deepEqual(copyFlags(choice), ["--data-from", `shop@${DataFrom.Time}`, "--expires", "168h"]);
});

test("a pasted file keeps the expiry of its stack unless the user removes it", () => {
  const [at, now] = ["2027-01-09T03:00:00Z", Date.parse("2027-01-09T01:30:00Z")];
  assert.equal(copyRequest({ source: "", expiry: KEEP_EXPIRY }, at, now).ExpiresAfter, 90 * 60e9);
  assert.deepEqual(copyFlags({ source: "", expiry: KEEP_EXPIRY }, at, now), ["--expires", "90m"]);
  assert.deepEqual(copyFlags({ source: "", expiry: NO_EXPIRY }, at, now), []);
});
