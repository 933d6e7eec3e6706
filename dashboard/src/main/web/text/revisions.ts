// What became of the Compose file that was last deployed to a stack.
import type { Schema } from "../api/types";

export interface FileOutcome {
  revision: number;
  hasFailed: boolean;
  isRolledBack: boolean;
}

/** Returns undefined unless the file has failed or was rolled back. The newest revision comes first. */
export function fileOutcome(revisions: Schema["RevisionSummary"][]): FileOutcome | undefined {
  const file = revisions.find(({ Restores, Edited }) => !Restores && !Edited);
  if (file === undefined) return undefined;
  const revision = file.Revision ?? 0;
  // Follows rollbacks and edits back to the deployment that the stack's settings come from.
  let base = revisions[0]?.Revision ?? 0;
  for (const { Revision, Restores } of revisions) {
    if (Revision === base && base > revision) base = Restores || base - 1;
  }
  const outcome = { revision, hasFailed: file.State === "failed", isRolledBack: base < revision };
  return outcome.hasFailed || outcome.isRolledBack ? outcome : undefined;
}

export function outcomeText({ revision, hasFailed, isRolledBack }: FileOutcome): string {
  const file = `The saved file is from revision ${revision}${hasFailed ? ", which failed" : ""}.`;
  return isRolledBack
    ? `${file} The stack was rolled back, but the file still has the changes that were undone.`
    : file;
}
