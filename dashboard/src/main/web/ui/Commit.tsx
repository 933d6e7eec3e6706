// Git commits, and the messages of deployments. Users write both.
import type { VNode } from "preact";
import type { Schema } from "../api/types";
import { readable } from "../text/logLines";

type GitCommit = Schema["GitCommit"];

export function Commit({ commit: { ID, Dirty, Subject } }: { commit: GitCommit }): VNode {
  if (!ID) return <span class="commit faint">unknown commit</span>;
  return (
    <span class="commit">
      <code title={ID}>{ID.slice(0, 8)}</code>
      {Dirty && (
        <span class="tag" title="Deployed with uncommitted changes">
          dirty
        </span>
      )}{" "}
      {Subject && <span>{readable(Subject)}</span>}
    </span>
  );
}

/** A stack has several during an update, and after a partial or failed deployment. */
export function Commits({ commits }: { commits: GitCommit[] }): VNode {
  return (
    <>
      {commits.map((commit) => (
        <Commit key={`${commit.ID} ${commit.Dirty}`} commit={commit} />
      ))}
    </>
  );
}

export function DeploymentSource({ of }: { of: { Commit?: GitCommit; UserMessage?: string } }): VNode {
  return (
    <>
      {of.Commit?.ID && <Commit commit={of.Commit} />}
      {of.UserMessage && <q class="note">{readable(of.UserMessage)}</q>}
    </>
  );
}

/** The commits before and after a deployment or a rollback that is previewed. */
export function CommitChange({ preview }: { preview: Schema["DeployStackResponse"] }): VNode | null {
  const { PreviousCommits = [], Commit: next = {} } = preview;
  if (PreviousCommits.length === 0 && !next.ID) return null;
  return (
    <dl class="sources">
      <dt>From</dt>
      <dd>
        <Commits commits={PreviousCommits.length > 0 ? PreviousCommits : [{}]} />
      </dd>
      <dt>To</dt>
      <dd>
        <DeploymentSource of={preview} />
        {!next.ID && <Commit commit={next} />}
      </dd>
    </dl>
  );
}
