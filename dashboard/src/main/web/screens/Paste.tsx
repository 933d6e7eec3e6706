// Deploys a Compose file that the user pastes. The manager reads it, with the reader of the command.
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { call } from "../api/calls";
import { useRights } from "../api/hooks";
import type { Schema } from "../api/types";
import { href } from "../router";
import { command } from "../text/format";
import { Action, Field, Warnings } from "../ui/Action";
import { StackChanges } from "../ui/Lists";
import { Notice } from "../ui/Page";
import { Review } from "../ui/Review";

/** The manager's limit. A much longer message would close the tab's connection. */
const BYTES_MAX = 100 * 1024;
const ORPHANS = ["Keep them", "Remove them"];

/** Without a stack, the dialog asks for its name. */
export function Paste({ stack }: { stack?: string }): VNode {
  return (
    <Action label="Deploy a file" kind={stack ? undefined : "primary"}>
      <Deployment stack={stack} />
    </Action>
  );
}

function Deployment({ stack }: { stack?: string }): VNode {
  const { manages } = useRights();
  const [typed, setTyped] = useState("");
  const [File, setFile] = useState("");
  const [Variables, setVariables] = useState("");
  const [orphans, setOrphans] = useState(ORPHANS[0] ?? "");
  const [problems, setProblems] = useState<Schema["ComposeResult"]>({});
  const [kept, setKept] = useState<Schema["PastedText"]>({});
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
  const Prune = orphans === ORPHANS[1];
  const ask = async (Shown?: Schema["ShownDifference"]): Promise<Schema["ComposeResult"]> => {
    setProblems({});
    if (!manages(name)) throw new Error(`the stack ${name} is not one of yours`);
    if (new Blob([File, Variables]).size > BYTES_MAX) {
      throw new Error('the file and its variables have more than 100 KiB: use "skein stack deploy"');
    }
    const answer = await call("post", "/skein/v1/stacks/{name}/compose", { name }, { File, Variables, Prune, Shown });
    if (!answer.Errors?.length) return answer;
    setProblems(answer);
    throw new Error("the file can't be deployed, and nothing was changed");
  };
  return (
    <Review
      title={stack ? `Deploy a file to ${stack}` : "Deploy a Compose file"}
      command={command("stack", "deploy", Prune && "--prune", "-c", "compose.yaml", name)}
      preview={() => ask()}
      show={({ Changes = [], Warnings: warnings = [] }) => (
        <>
          <StackChanges changes={Changes} />
          <Warnings texts={warnings} />
          <p class="faint" data-unsaved={unsaved}>
            The cluster keeps the text for the next edit. Only those who may deploy the stack can read it.
          </p>
        </>
      )}
      // The warnings have been read.
      run={({ Shown }) => ask(Shown).then(() => null)}
      done={`The deployment of ${name} has begun.`}
      leavesFor={stack ? undefined : href(["stacks", name])}
    >
      {!stack && <Field label="Stack" value={typed} onChange={setTyped} hint="A new stack, or one to update." />}
      <Field
        label="Compose file"
        type="lines"
        value={File}
        onChange={setFile}
        hint="It can't have builds or other files. A relative folder for data becomes a volume."
      />
      <Field
        label="Variables"
        type="lines"
        value={Variables}
        onChange={setVariables}
        isOptional
        hint="The project's .env, with a line NAME=value for each. They also stand for any env_file."
      />
      {stack && <Field label="Services that the file lacks" value={orphans} onChange={setOrphans} options={ORPHANS} />}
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
