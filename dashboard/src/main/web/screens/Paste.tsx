// Deploys a Compose file that the user pastes. The manager reads it, with the reader of the command.
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { call } from "../api/calls";
import { useRights } from "../api/hooks";
import type { Schema } from "../api/types";
import { href } from "../router";
import { copyFlags, copyRequest, NO_EXPIRY } from "../text/copy";
import { command } from "../text/format";
import { type FileOutcome, fileOutcome, outcomeText } from "../text/revisions";
import { Action, Field, Warnings } from "../ui/Action";
import { StackChanges } from "../ui/Lists";
import { Notice } from "../ui/Page";
import { Review } from "../ui/Review";
import { CopyFields, CopyPlan, useCopyChoice } from "./Copy";

/** The manager's limit. A much longer message would close the tab's connection. */
const BYTES_MAX = 100 * 1024;
const ORPHANS = ["Keep them", "Remove them"];

/** Without a stack, the dialog asks for its name. */
export function Paste({
  stack,
  revisions = [],
}: {
  stack?: Schema["StackRow"];
  revisions?: Schema["RevisionSummary"][];
}): VNode {
  return (
    <Action label="Deploy a file" kind={stack ? undefined : "primary"}>
      <Deployment row={stack} revisions={revisions} />
    </Action>
  );
}

/** Says so if the saved file has failed or was rolled back. */
function SavedFileNotice(props: { stack: string; saved: Schema["PastedText"]; outcome: FileOutcome }): VNode | null {
  const { stack, saved, outcome } = props;
  const [isReplaced, setReplaced] = useState(false);
  useEffect(() => {
    if (!outcome.isRolledBack) return;
    // Pasting the restored settings after a rollback replaces the saved file, but adds no revision.
    call("post", "/skein/v1/stacks/{name}/compose", { name: stack }, saved).then(
      ({ Errors, Changes }) => setReplaced(!Errors?.length && !Changes?.length),
      () => undefined,
    );
  }, []);
  return isReplaced ? null : <Notice condition="degraded">{outcomeText(outcome)}</Notice>;
}

function Deployment({ row, revisions }: { row?: Schema["StackRow"]; revisions: Schema["RevisionSummary"][] }): VNode {
  const stack = row?.Name;
  const [message, setMessage] = useState("");
  const [copy, setCopy] = useCopyChoice(row);
  const { manages } = useRights();
  const [typed, setTyped] = useState("");
  const [File, setFile] = useState("");
  const [Variables, setVariables] = useState("");
  const [orphans, setOrphans] = useState(ORPHANS[0] ?? "");
  const [problems, setProblems] = useState<Schema["ComposeResult"]>({});
  const [kept, setKept] = useState<Schema["PastedText"]>({});
  const [outcome] = useState(() => fileOutcome(revisions));
  useEffect(() => {
    if (!stack) return;
    // Without the earlier text, the user begins with empty fields.
    call("get", "/skein/v1/stacks/{name}/compose", { name: stack }).then(
      (text) => {
        setKept(text);
        setFile((present) => present || (text.File ?? ""));
        setVariables((present) => present || (text.Variables ?? ""));
      },
      () => undefined,
    );
  }, []);
  const unsaved = File !== (kept.File ?? "") || Variables !== (kept.Variables ?? "") ? "" : undefined;
  const name = stack ?? typed.trim();
  const UserMessage = message.trim();
  const Prune = orphans === ORPHANS[1];
  const ask = async (Shown?: Schema["ShownDifference"]): Promise<Schema["ComposeResult"]> => {
    setProblems({});
    if (!manages(name)) throw new Error(`you don't have permission to deploy the stack ${name}`);
    if (new Blob([File, Variables]).size > BYTES_MAX) {
      throw new Error('the file and its environment variables exceed 100 KiB: use "skein stack deploy"');
    }
    const body = { File, Variables, Prune, Shown, UserMessage, ...copyRequest(copy, row?.ExpiresAt) };
    const answer = await call("post", "/skein/v1/stacks/{name}/compose", { name }, body);
    if (!answer.Errors?.length) return answer;
    setProblems(answer);
    throw new Error("the file can't be deployed, and nothing was changed");
  };
  const flags = [...copyFlags(copy, row?.ExpiresAt), ...(UserMessage ? ["--message", UserMessage] : [])];
  return (
    <Review
      title={stack ? `Deploy a file to ${stack}` : "Deploy a Compose file"}
      command={command("stack", "deploy", Prune && "--prune", ...flags, "-c", "compose.yaml", name)}
      preview={() => ask()}
      losses={({ Losses }) => Losses}
      show={({ Copy, Changes = [], Warnings: warnings = [] }) => (
        <>
          {Copy && <CopyPlan plan={Copy} expires={copy.expiry !== NO_EXPIRY} />}
          {(!Copy || Changes.length > 0) && <StackChanges changes={Changes} />}
          <Warnings texts={warnings} />
          <p class="faint" data-unsaved={unsaved}>
            Skein saves the file and its environment variables for your next edit. Only users who can deploy the stack
            can read them. Values that only secrets use are never shown again.
          </p>
        </>
      )}
      // The warnings have been read.
      run={({ Shown }) => ask(Shown).then(() => null)}
      done={`Started deploying ${name}.`}
      leavesFor={stack ? undefined : href(["stacks", name])}
    >
      {stack && outcome && kept.File && <SavedFileNotice stack={stack} saved={kept} outcome={outcome} />}
      {!stack && <Field label="Stack" value={typed} onChange={setTyped} hint="The name of a new or existing stack." />}
      <Field
        label="Compose file"
        type="lines"
        value={File}
        onChange={setFile}
        hint="The file can't build images or refer to other files. A writable relative bind mount, such as ./data, becomes a volume."
      />
      <Field
        label="Environment variables"
        type="lines"
        value={Variables}
        onChange={setVariables}
        isOptional
        hint="One NAME=value per line, as in a .env file. An env_file named .env or stack.env gets all of them. Leave a SKEIN_HIDDEN placeholder as it is to keep its value."
      />
      {stack && <Field label="Services not in the file" value={orphans} onChange={setOrphans} options={ORPHANS} />}
      <Field
        label="Message"
        value={message}
        onChange={setMessage}
        isOptional
        hint="Optional. One line for the history, which viewers and alert channels see too."
      />
      <CopyFields choice={copy} onChange={setCopy} stack={row} isOptional />
      <span hidden data-unsaved={unsaved} />
      {problems.Errors?.map((error) => (
        <Notice key={error} condition="failing">
          {error}
        </Notice>
      ))}
      <Warnings texts={problems.Warnings ?? []} />
    </Review>
  );
}
