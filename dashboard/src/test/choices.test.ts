import assert from "node:assert/strict";
import { test } from "node:test";
import { fileOutcome } from "../main/web/text/revisions";
import { isSnapshotOf } from "../main/web/text/snapshots";

/** Takes the revisions in the order in which they were made. */
const outcomeAfter = (...revisions) =>
  fileOutcome(revisions.map((each, index) => ({ Revision: index + 1, State: "deployed", ...each })).reverse());

const FAILED = { State: "failed" };
const EDIT = { Edited: true };

test("the saved file is marked if it has failed or was rolled back", () => {
  assert.deepEqual(outcomeAfter({}, FAILED), { revision: 2, hasFailed: true, isRolledBack: false });
  assert.deepEqual(outcomeAfter({}, FAILED, { Restores: 1 }), { revision: 2, hasFailed: true, isRolledBack: true });
  assert.deepEqual(outcomeAfter({}, {}, { Restores: 1 }, EDIT), { revision: 2, hasFailed: false, isRolledBack: true });
});

test("the saved file is not marked while the stack runs it", () => {
  assert.equal(outcomeAfter(), undefined);
  assert.equal(outcomeAfter({}, FAILED, { Restores: 1 }, {}), undefined);
  assert.equal(outcomeAfter({}, { ...EDIT, ...FAILED }, { Restores: 1 }), undefined);
  assert.equal(outcomeAfter({}, {}, { Restores: 1 }, { Restores: 2 }), undefined);
});

test("a snapshot belongs to the volume of its replicas, on whichever node that is now", () => {
  const snapshot = { Node: "w1", Replicas: ["db.1"] };
  assert(isSnapshotOf({ Node: "w2", Replicas: ["db.1", "cron.1"] }, snapshot));
  assert(!isSnapshotOf({ Node: "w1", Replicas: ["db.2"] }, snapshot));
});

test("without replicas, a snapshot belongs to the volume on its node", () => {
  assert(isSnapshotOf({ Node: "w1" }, { Node: "w1", Replicas: ["db.1"] }));
  assert(isSnapshotOf({ Node: "w1", Replicas: ["db.1"] }, { Node: "w1" }));
  assert(!isSnapshotOf({ Node: "w2" }, { Node: "w1", Replicas: ["db.1"] }));
});
