import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../api/calls";
import { useRights, useWatch } from "../api/hooks";
import type { Condition, Schema } from "../api/types";
import { here, href, useParam } from "../router";
import { capital, command, count, sentence } from "../text/format";
import { prose } from "../text/prose";
import { Action, Field, Form, Warnings } from "../ui/Action";
import { Charts } from "../ui/Charts";
import { Events, StackChanges, Stated, useUnstated } from "../ui/Lists";
import { Card, Empty, Loaded, Notice, Page, Tabs } from "../ui/Page";
import { WhatIsWrong } from "../ui/Problems";
import { Review } from "../ui/Review";
import { Age, Status } from "../ui/Status";
import { Named, Table } from "../ui/Table";
import { lastLinesOf } from "./LastLines";
import { Logs } from "./Logs";
import { Paste } from "./Paste";
import { RouteTable } from "./Routes";
import { ServiceList } from "./Services";
import { StackStopStart } from "./StopStart";
import { Tasks } from "./Tasks";
import { WeakPoints } from "./WeakPoints";

const CONDITIONS: Record<Schema["DeploymentState"] | Schema["StackServiceState"], Condition> = {
  deploying: "changing",
  deployed: "healthy",
  superseded: "idle",
  failed: "failing",
  waiting: "idle",
  starting: "changing",
  verifying: "changing",
  done: "healthy",
};

export function Stack({ name }: { name: string }): VNode {
  const live = useWatch("/skein/v1/views/stacks/{name}", { name });
  const row = live.data?.Stack;
  const manages = useRights().manages(name);
  return (
    <Page
      title={name}
      parent="stacks"
      status={row && <Status condition={row.Condition} />}
      about={
        row &&
        `${count(row.Services?.Total ?? 0, "service")} · ${row.RunningTasks} of ${count(row.WantedTasks, "task")} running${row.Revision ? ` · revision ${row.Revision}` : ""}`
      }
      actions={
        row &&
        manages && (
          <>
            <Paste stack={name} revisions={live.data?.Revisions} />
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
            hidden={manages ? [] : ["logs"]}
            tabs={{
              overview: () => (
                <Stated.Provider value={view.Problems}>
                  <WhatIsWrong problems={view.Problems} below={manages ? lastLinesOf : undefined} />
                  <Edited stack={name} revisions={view.Revisions} />
                  {view.Status && <Deployment status={view.Status} />}
                  <ServiceList stack={name} />
                  <WeakPoints stack={name} />
                  <Charts of={{ stack: name }} />
                  <Events events={view.Events} limit={10} />
                </Stated.Provider>
              ),
              tasks: () => <Tasks of={{ stack: name }} />,
              logs: () => <Logs kind="stack" name={name} />,
              routes: () => <RouteTable routes={view.Routes} />,
              revisions: () => <Revisions stack={name} revisions={view.Revisions} manages={manages} />,
            }}
          />
        )}
      </Loaded>
    </Page>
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

function Revisions(props: { stack: string; revisions: Schema["RevisionSummary"][]; manages: boolean }): VNode {
  const { stack, revisions, manages } = props;
  const latest = revisions[0]?.Revision ?? 0;
  const chosen = Number(useParam("revision")) || latest;
  const live = useWatch(
    "/skein/v1/views/stacks/{name}/revisions/{number}",
    { name: stack, number: chosen },
    { when: chosen > 0 },
  );
  if (revisions.length === 0) {
    return (
      <div class="card">
        <Empty>This stack has no revisions, because it was not deployed with “skein stack deploy”.</Empty>
      </div>
    );
  }
  return (
    <div class="columns">
      <Card title="Revisions">
        <ul class="rows picks">
          {revisions.map(({ Revision = 0, State = "deployed", Message = "", User, CreatedAt }) => (
            <li key={Revision} class={Revision === chosen ? "chosen" : undefined}>
              <div>
                <a href={here({ revision: Revision })} aria-current={Revision === chosen}>
                  Revision {Revision}
                </a>{" "}
                <span class="faint">
                  <Age time={CreatedAt} />
                  {User && `, by ${User}`}
                </span>
                <p>{capital(prose(Message))}</p>
              </div>
              <Status condition={CONDITIONS[State]} text={State} />
            </li>
          ))}
        </ul>
      </Card>
      <Card
        title={`Changes in revision ${chosen}`}
        aside={
          <Action label="Roll back" subject={`to revision ${chosen}`} isOffered={manages && chosen !== latest}>
            <Rollback stack={stack} to={chosen} />
          </Action>
        }
      >
        <Loaded live={live} isPart>
          {({ Changes, Remark }) => (
            <div class="inset">
              {Remark && <p class="faint">{sentence(Remark)}</p>}
              {(Changes.length > 0 || !Remark) && <StackChanges changes={Changes} />}
            </div>
          )}
        </Loaded>
      </Card>
    </div>
  );
}

function Rollback({ stack, to }: { stack: string; to?: number }): VNode {
  const ask = (more: { DryRun?: boolean; SeenIndex?: number }) =>
    call("post", "/skein/v1/stacks/{name}/rollback", { name: stack }, { Revision: to, ...more });
  return (
    <Review
      title={`Roll ${stack} back${to ? ` to revision ${to}` : ""}?`}
      command={command("stack", "rollback", ...(to ? ["--to", to] : []), stack)}
      preview={() => ask({ DryRun: true })}
      losses={({ Losses }) => Losses}
      show={({ Changes = [], Warnings: warnings = [] }) => (
        <>
          <StackChanges changes={Changes} />
          <Warnings texts={warnings} />
        </>
      )}
      // The warnings have been read.
      run={({ SeenIndex }) => ask({ SeenIndex }).then(() => null)}
      done={`${stack} is rolling back.`}
    />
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
      <p>This deletes the services, networks, configs, secrets and revisions of the stack.</p>
      {hasRevisions && <Field label="Volumes" value={choice} onChange={setChoice} options={VOLUME_CHOICES} />}
      <p>
        {volumes
          ? `Skein deletes the volumes of the stack on all nodes, except external ones and those that other services mount. ${RECOVERY}`
          : `The volumes are kept. A new stack named ${stack} will use their data.`}
      </p>
    </Form>
  );
}
