import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../api/calls";
import { useRights, useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { href } from "../router";
import { command, count, dateTime, sentence } from "../text/format";
import { Action, Field, Form } from "../ui/Action";
import { Charts } from "../ui/Charts";
import { Commits, DeploymentSource } from "../ui/Commit";
import { Events, Stated, useUnstated } from "../ui/Lists";
import { Card, Loaded, Notice, Page, Tabs } from "../ui/Page";
import { WhatIsWrong } from "../ui/Problems";
import { Status } from "../ui/Status";
import { Named, Table } from "../ui/Table";
import { CopiedVolumes, CopyData, PausedJobs } from "./Copy";
import { lastLinesOf } from "./LastLines";
import { Logs } from "./Logs";
import { Paste } from "./Paste";
import { CONDITIONS, Revisions, Rollback } from "./Revisions";
import { RouteTable } from "./Routes";
import { ServiceList } from "./Services";
import { StackVolumes } from "./StackVolumes";
import { StackStopStart } from "./StopStart";
import { Tasks } from "./Tasks";
import { WeakPoints } from "./WeakPoints";

export function Stack({ name }: { name: string }): VNode {
  const live = useWatch("/skein/v1/views/stacks/{name}", { name });
  const row = live.data?.Stack;
  const manages = useRights().manages(name);
  return (
    <Page
      title={name}
      parent="stacks"
      status={row && <Status condition={row.Condition} />}
      about={row && <About row={row} latest={live.data?.Revisions[0]} />}
      actions={
        row &&
        manages && (
          <>
            <Paste stack={row} revisions={live.data?.Revisions} />
            <CopyData stack={row} />
            <StackStopStart stack={name} />
            <Action label="Roll back" isOffered={Boolean(live.data?.RollbackRevision)}>
              <Rollback stack={name} />
            </Action>
            <Action label="Remove" kind="danger">
              <Removal stack={name} hasRevisions={Boolean(row.Revision)} />
            </Action>
          </>
        )
      }
    >
      <Loaded live={live}>
        {(view) => (
          <Tabs
            hidden={manages ? [] : ["logs", "volumes"]}
            tabs={{
              overview: () => (
                <Stated.Provider value={view.Problems}>
                  <WhatIsWrong problems={view.Problems} below={manages ? lastLinesOf : undefined} />
                  <Edited stack={name} revisions={view.Revisions} />
                  {view.Status && <Deployment status={view.Status} />}
                  {view.Status && <CopiedVolumes status={view.Status} />}
                  {row?.CopyOf && <PausedJobs stack={name} />}
                  <ServiceList stack={name} />
                  <WeakPoints stack={name} />
                  <Charts of={{ stack: name }} />
                  <Events events={view.Events} limit={10} />
                </Stated.Provider>
              ),
              tasks: () => <Tasks of={{ stack: name }} />,
              logs: () => <Logs kind="stack" name={name} />,
              routes: () => <RouteTable routes={view.Routes} />,
              volumes: () => <StackVolumes stack={name} />,
              revisions: () => <Revisions stack={name} revisions={view.Revisions} manages={manages} />,
            }}
          />
        )}
      </Loaded>
    </Page>
  );
}

function About({ row, latest }: { row: Schema["StackRow"]; latest?: Schema["RevisionSummary"] }): VNode {
  const { Services, RunningTasks, WantedTasks, Revision, CopyOf, ExpiresAt, Commits: commits } = row;
  return (
    <>
      {count(Services?.Total ?? 0, "service")} · {RunningTasks} of {count(WantedTasks, "task")} running
      {Revision > 0 && ` · revision ${Revision}`}
      {CopyOf && (
        <>
          {" · runs on a copy of the data of "}
          <a href={href(["stacks", CopyOf])}>{CopyOf}</a>
        </>
      )}
      {ExpiresAt && ` · expires at ${dateTime(Date.parse(ExpiresAt))}`}
      <Commits commits={commits} />
      <DeploymentSource of={{ UserMessage: (latest?.Redeployments?.at(-1) ?? latest)?.UserMessage }} />
    </>
  );
}

function Edited({ stack, revisions }: { stack: string; revisions: Schema["RevisionSummary"][] }): VNode | null {
  return revisions[0]?.Edited ? (
    <Notice condition="idle">
      This stack was edited in the dashboard. The next deployment can undo changes that are not in the Compose file.{" "}
      <a href={href(["stacks", stack], { tab: "revisions" })}>See the changes</a>
    </Notice>
  ) : null;
}

function Deployment({ status }: { status: Schema["StackStatus"] }): VNode | null {
  const { State, Revision, Message, Services = [] } = status;
  const unstated = useUnstated();
  if (State !== "deploying" && State !== "failed") return null;
  return (
    <Card title={`Deployment of revision ${Revision}`} aside={<Status condition={CONDITIONS[State]} text={State} />}>
      {unstated(Message) && <Notice condition={CONDITIONS[State]}>{sentence(unstated(Message))}</Notice>}
      <Table
        rows={Services}
        keyOf={(row) => row.Name ?? ""}
        columns={[
          { title: "Service", cell: ({ Name = "", Message }) => <Named name={Name} below={unstated(Message)} /> },
          { title: "Step", cell: ({ State = "waiting" }) => <Step state={State} isOver={status.State === "failed"} /> },
          { title: "Tasks", style: "number", cell: (row) => `${row.AchievedTasks ?? 0}/${row.WantedTasks ?? 0}` },
        ]}
      />
    </Card>
  );
}

function Step({ state, isOver }: { state: Schema["StackServiceState"]; isOver: boolean }): VNode {
  const isLate = isOver && CONDITIONS[state] === "changing";
  return isLate ? (
    <Status condition="degraded" text="unfinished" />
  ) : (
    <Status condition={CONDITIONS[state]} text={state} />
  );
}

const VOLUME_CHOICES = ["Keep them", "Delete them"];
const RECOVERY =
  "For one day, “skein volume recover” can bring back the retained copies that are listed under Volumes.";

/** Skein finds a stack's volumes in its revisions, so it can't delete those of a stack without any. */
function Removal({ stack, hasRevisions }: { stack: string; hasRevisions: boolean }): VNode {
  const [choice, setChoice] = useState(VOLUME_CHOICES[0] ?? "");
  const volumes = choice === VOLUME_CHOICES[1];
  return (
    <Form
      title={`Remove ${stack}?`}
      command={command("stack", "rm", volumes && "--volumes", stack)}
      confirm={stack}
      run={() => call("delete", "/skein/v1/stacks/{name}", { name: stack, volumes })}
      leavesFor={href(["stacks"])}
      done={volumes ? `Removing ${stack} and its volumes. ${RECOVERY}` : `Removed ${stack}.`}
    >
      <p>
        This deletes the services, networks, configs, secrets and revisions of the stack. Generated secrets stay as long
        as its data does.
      </p>
      {hasRevisions && <Field label="Volumes" value={choice} onChange={setChoice} options={VOLUME_CHOICES} />}
      <p>
        {volumes
          ? `Skein deletes the volumes of the stack on all nodes, except external ones and those that other services mount. ${RECOVERY}`
          : `The volumes are kept. A new stack named ${stack} will use their data.`}
      </p>
    </Form>
  );
}
