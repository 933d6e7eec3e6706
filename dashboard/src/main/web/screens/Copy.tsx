// Deploys a stack on a copy of another stack's data, and shows what a copy runs on.
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../api/calls";
import { useRights, useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { href } from "../router";
import { type CopyChoice, copyFlags, copyRequest, EXPIRIES, KEEP_EXPIRY, NO_EXPIRY } from "../text/copy";
import { bytes, command, dateTime, localTime } from "../text/format";
import { Action, Field, Warnings } from "../ui/Action";
import { StackChanges } from "../ui/Lists";
import { Card, Notice } from "../ui/Page";
import { Review } from "../ui/Review";
import { Named, Table } from "../ui/Table";
import { Resume } from "./StopStart";
import { Phase } from "./Volumes";

const MOMENTS = ["Now, from the live volumes", "An earlier time, from backups"];
const ROWS_MAX = 200;

/** Without a stack, the choice is for a new one. */
export function useCopyChoice(stack?: Schema["StackRow"], source = ""): [CopyChoice, (next: CopyChoice) => void] {
  return useState<CopyChoice>({ source, expiry: stack?.ExpiresAt ? KEEP_EXPIRY : NO_EXPIRY });
}

interface CopyFieldsProps {
  choice: CopyChoice;
  onChange(next: CopyChoice): void;
  stack?: Schema["StackRow"];
  isOptional?: boolean;
}

export function CopyFields({ choice, onChange, stack, isOptional }: CopyFieldsProps): VNode {
  const { manages } = useRights();
  const stacks = useWatch("/skein/v1/views/stacks", { sort: "name", limit: ROWS_MAX }, { everySeconds: 30 }).data?.Rows;
  const isCopied = !isOptional || choice.source.trim() !== "";
  // A stack that exists and doesn't expire can't be given an expiry.
  const mayExpire = stack ? stack.ExpiresAt !== undefined : isCopied;
  return (
    <>
      <Field
        label="Copy data from"
        value={choice.source}
        onChange={(source) =>
          onChange({ ...choice, source, expiry: stack || source.trim() ? choice.expiry : NO_EXPIRY })
        }
        isOptional={isOptional}
        suggestions={stacks?.map(({ Name }) => Name).filter((name) => name !== stack?.Name && manages(name))}
        hint={`${isOptional ? "Optional. " : ""}The stack whose volumes are copied. Skein never writes to them.`}
      />
      {isCopied && (
        <Field
          label="Data as of"
          value={MOMENTS[choice.time === undefined ? 0 : 1] ?? ""}
          onChange={(moment) =>
            onChange({ ...choice, time: moment === MOMENTS[0] ? undefined : localTime(Date.now()) })
          }
          options={MOMENTS}
        />
      )}
      {isCopied && choice.time !== undefined && (
        <Field
          label="Time"
          type="time"
          value={choice.time}
          onChange={(time) => onChange({ ...choice, time })}
          hint="Skein copies the last backups at or before this time, even if their stack no longer exists."
        />
      )}
      {mayExpire && (
        <Field
          label="Expires"
          value={choice.expiry}
          onChange={(expiry) => onChange({ ...choice, expiry })}
          options={[
            stack ? KEEP_EXPIRY : NO_EXPIRY,
            ...Object.keys(EXPIRIES),
            ...(stack && isOptional ? [NO_EXPIRY] : []),
          ]}
          hint="At its expiry, Skein removes the stack and deletes the data that was copied into it."
        />
      )}
    </>
  );
}

export function CopyPlan({ plan, expires }: { plan: Schema["CopyPlan"]; expires: boolean }): VNode {
  const { Volumes = [], Workers = [], PausedJobs = [], Secrets = [] } = plan;
  return (
    <>
      <ul class="changes">
        {Volumes.map(({ Source, Target, SourceNode, Node, Time, Bytes, Replaces }) => (
          <li key={`${Target} ${Node}`}>
            {Replaces ? "Replace" : "Create"} volume <strong>{Target}</strong> on {Node} with a copy of {Source}
            <span class="faint">
              {Time ? `, from the backup of ${dateTime(Date.parse(Time))}` : `, as it is now on ${SourceNode}`}
              {Bytes ? ` (${bytes(Bytes)})` : ""}
            </span>
          </li>
        ))}
        {Secrets.length > 0 && (
          <li>
            Copy the generated secrets that the data needs: <strong>{Secrets.join(", ")}</strong>
          </li>
        )}
        {PausedJobs.length > 0 && (
          <li>
            Pause these cron jobs until you resume them: <strong>{PausedJobs.join(", ")}</strong>
          </li>
        )}
        {expires && <li>Delete the copied data when the stack expires</li>}
      </ul>
      {Workers.length > 0 && (
        <Notice condition="degraded">
          These services will run on the copied data, and may send mail or call other systems:{" "}
          <strong>{Workers.join(", ")}</strong>
        </Notice>
      )}
    </>
  );
}

export function CopyData({ stack }: { stack: Schema["StackRow"] }): VNode {
  return (
    <Action label="Copy data" isOffered={stack.Revision > 0}>
      <Refresh stack={stack} />
    </Action>
  );
}

/** A request without a file keeps the services and the expiry of the stack. */
function Refresh({ stack }: { stack: Schema["StackRow"] }): VNode {
  const name = stack.Name;
  const [choice, setChoice] = useCopyChoice(stack, stack.CopyOf);
  const ask = (DryRun: boolean) =>
    call("post", "/skein/v1/stacks/{name}/deploy", { name }, { ...copyRequest(choice), DryRun });
  return (
    <Review
      title={`Copy data into ${name}`}
      command={command("stack", "deploy", ...copyFlags(choice, stack.ExpiresAt), name)}
      preview={() => ask(true)}
      losses={({ Losses }) => Losses}
      show={({ Copy = {}, Changes = [], Warnings: warnings = [] }) => (
        <>
          <CopyPlan plan={Copy} expires={stack.ExpiresAt !== undefined} />
          {Changes.length > 0 && <StackChanges changes={Changes} />}
          <Warnings texts={warnings} />
        </>
      )}
      // The warnings have been read.
      run={() => ask(false).then(() => null)}
      done={`Started copying data into ${name}.`}
      leavesFor={href(["stacks", name])}
    >
      <p>The services of {name} keep their settings. They run during the copy, and then restart on the copied data.</p>
      <CopyFields choice={choice} onChange={setChoice} stack={stack} />
    </Review>
  );
}

/** The volumes that the latest revision copies, with their progress while it deploys. */
export function CopiedVolumes({ status }: { status: Schema["StackStatus"] }): VNode | null {
  const { Copied = [], State } = status;
  const isUnderWay = State === "deploying" && Copied.length > 0;
  const jobs = useWatch("/skein/v1/volume-jobs", {}, { everySeconds: 2, when: isUnderWay }).data?.Jobs ?? [];
  if (Copied.length === 0 || (!isUnderWay && State !== "deployed")) return null;
  // A finished job may be that of an earlier copy. Deployers see no jobs of a copy, only the steps of its deployment.
  const jobOf = ({ Target = "", Node }: Schema["CopiedVolume"]) =>
    jobs.find(
      ({ Job, Target: node }) =>
        Job?.CopyOf?.[Target] && node === Node && Job.Phase !== "done" && Job.Phase !== "failed",
    );
  const progress = (volume: Schema["CopiedVolume"]): VNode | string => {
    const job = jobOf(volume);
    return job ? <Phase row={job} /> : "–";
  };
  return (
    <Card title={isUnderWay ? "Volumes being copied" : "Copied volumes"}>
      <Table
        rows={Copied}
        keyOf={({ Target, Node }) => `${Target} ${Node}`}
        columns={[
          { title: "Volume", cell: ({ Target = "", Source }) => <Named name={Target} below={`from ${Source}`} /> },
          { title: "Node", style: "wide", cell: ({ Node }) => Node },
          { title: "Data as of", cell: ({ Time }) => (Time ? dateTime(Date.parse(Time)) : "–") },
          isUnderWay && Copied.some(jobOf) && { title: "Progress", cell: progress },
        ]}
      />
    </Card>
  );
}

export function PausedJobs({ stack }: { stack: string }): VNode | null {
  const manages = useRights().manages(stack);
  const { data } = useWatch("/skein/v1/views/services", { stack, sort: "name", limit: ROWS_MAX });
  const paused = data?.Rows.filter(({ Paused }) => Paused) ?? [];
  return paused.length === 0 ? null : (
    <Card title="Paused cron jobs" aside={<small>A copy runs no cron job until you resume it</small>}>
      <ul class="rows">
        {paused.map((job) => (
          <li key={job.ID}>
            <div>
              <a href={href(["services", job.Name])}>{job.Name}</a>
            </div>
            {manages && <Resume job={job} />}
          </li>
        ))}
      </ul>
    </Card>
  );
}
