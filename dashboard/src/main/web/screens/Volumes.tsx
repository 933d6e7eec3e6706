import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../api/calls";
import { useRights, useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { href, useParam } from "../router";
import { bytes, capital, clock, command, date, duration, number, sentence } from "../text/format";
import { Action, Field, Form, Warnings } from "../ui/Action";
import { Command, Empty, Loaded, Page, Tabs } from "../ui/Page";
import { Age, Bar, Status } from "../ui/Status";
import { FirstRows, Named, Search } from "../ui/Table";
import { Backup } from "./Backup";
import { Rename } from "./Rename";
import { Restore } from "./Restore";

type Volume = Schema["ClusterVolume"];
type Job = Schema["VolumeJobStatus"];

export function Volumes(): VNode {
  return (
    <Page title="Volumes" about="Volumes on all nodes, with their standbys, moves, backups and restores.">
      <Tabs tabs={{ volumes: () => <Stored />, jobs: () => <Jobs /> }} />
    </Page>
  );
}

function Stored(): VNode {
  const live = useWatch("/skein/v1/volumes", {}, { everySeconds: 5 });
  const { isAdmin } = useRights();
  const search = useParam("search").toLowerCase();
  const matches = (row: Volume): boolean => `${row.Name} ${row.Node} ${row.Replicas}`.toLowerCase().includes(search);
  return (
    <>
      <div class="tools">
        <Search label="Search volumes" />
      </div>
      <Loaded live={live}>
        {({ Volumes = [], Warnings: warnings = [] }) => (
          <>
            <Warnings texts={warnings} />
            <div class="card">
              {Volumes.length === 0 ? (
                <Empty>
                  There are no volumes.
                  <Command text="skein service update --mount-add source=data,target=/data web" />
                </Empty>
              ) : (
                <FirstRows
                  rows={Volumes.filter(matches)}
                  keyOf={(row) => `${row.NodeID} ${row.Name} ${row.Retired?.ID}`}
                  columns={[
                    { title: "Name", cell: (row) => <Named name={row.Name ?? ""} below={statusOf(row)} /> },
                    { title: "Node", cell: ({ NodeID = "", Node }) => <a href={href(["nodes", NodeID])}>{Node}</a> },
                    { title: "Size", style: "number", cell: ({ Bytes = 0 }) => (Bytes < 0 ? "–" : bytes(Bytes)) },
                    { title: "Replicas", style: "wide", cell: (row) => row.Replicas?.join(", ") || "–" },
                    { title: "Last backup", cell: (row) => <LastBackup volume={row} /> },
                    Volumes.some((row) => row.Standby) && { title: "Standby", cell: (row) => <Standby volume={row} /> },
                    isAdmin && { title: "Actions", style: "buttons", cell: (row) => <VolumeActions volume={row} /> },
                  ]}
                />
              )}
            </div>
          </>
        )}
      </Loaded>
    </>
  );
}

function statusOf({ Status, Retired }: Volume): string | undefined {
  if (Retired === undefined) return Status;
  const until = Date.parse(Retired.ExpiresAt ?? "");
  return `retained copy, kept until ${until ? `${date(until)} ${clock(until)}` : "you discard it"}`;
}

function LastBackup({ volume: { LastBackup: time, BackupProblem, Retired } }: { volume: Volume }): VNode {
  if (Retired) return <span class="faint">–</span>;
  return (
    <>
      {BackupProblem && <Status condition="degraded" text="needs attention" />}{" "}
      {time ? <Age time={time} /> : !BackupProblem && <span class="faint">None</span>}
      {BackupProblem && <small>{sentence(BackupProblem)}</small>}
    </>
  );
}

const ageOf = (nanos = 0): string => `${duration(nanos / 1e6)} old`;

function Standby({ volume: { Standby: standby } }: { volume: Volume }): VNode {
  if (standby === undefined) return <span class="faint">–</span>;
  const { Node, Round, Age: age, Problem } = standby;
  return (
    <>
      {Problem && <Status condition="degraded" text="needs attention" />}{" "}
      {Node ? `${Node}, ${Round ? ageOf(age) : "not synced yet"}` : !Problem && <span class="faint">None</span>}
      {Problem && <small>{sentence(Problem)}</small>}
    </>
  );
}

function VolumeActions({ volume }: { volume: Volume }): VNode {
  const { Name: name, Node } = volume;
  const isOffered = !volume.Retired && !volume.JobID;
  const canFailOver = volume.Standby?.CanFailOver === true;
  const services = (volume.Replicas ?? []).map((replica) => replica.replace(/\.[^.]*$/, ""));
  const subject = `${name} on ${Node}`;
  return (
    <div class="actions">
      <Action label="Back up" subject={subject} isOffered={isOffered}>
        <Backup name={name ?? ""} nodes={[Node ?? ""]} nodeId={volume.NodeID} services={services} />
      </Action>
      <Action label="Restore" subject={subject} kind="danger" isOffered={isOffered}>
        <Restore volume={volume} />
      </Action>
      <Action label="Move" subject={subject} isOffered={isOffered}>
        <Move volume={volume} />
      </Action>
      <Action label="Rename" subject={subject} isOffered={isOffered}>
        <Rename name={name ?? ""} />
      </Action>
      <Action label="Fail over" subject={subject} kind="danger" isOffered={isOffered && canFailOver}>
        <Failover volume={volume} />
      </Action>
    </div>
  );
}

function Failover({ volume: { Name: name, Node, NodeID, Standby: standby } }: { volume: Volume }): VNode {
  const instant = Date.parse(standby?.Round?.Instant ?? "");
  return (
    <Form
      title={`Fail over ${name} from ${Node}?`}
      command={command("volume", "failover", "--from", Node, name)}
      run={() => call("post", "/skein/v1/volumes/{name}/failover", { name }, { From: NodeID })}
      done="Failover started."
    >
      <p>
        The replica starts on {standby?.Node} from the standby, which is {ageOf(standby?.Age)}. It loses all writes made
        after {date(instant)} {clock(instant)}. Those writes remain in a retained copy on {Node}.
      </p>
    </Form>
  );
}

function Move({ volume: { Name: name, Node, NodeID } }: { volume: Volume }): VNode {
  const nodes = useWatch("/skein/v1/views/nodes", { limit: 200 }, { everySeconds: 30 }).data?.Rows ?? [];
  const others = nodes.filter((node) => node.ID !== NodeID && node.State === "ready").map((node) => node.Name);
  const [chosen, setChosen] = useState("");
  const to = chosen || (others[0] ?? "");
  return (
    <Form
      title={`Move ${name} from ${Node}`}
      command={command("volume", "move", "--from", Node, "--to", to, name)}
      run={() => call("post", "/skein/v1/volumes/{name}/move", { name }, { From: NodeID, To: to })}
      done="Move started."
    >
      <p>The data is copied while the replicas run. They then stop for a final sync, and start on the new node.</p>
      <Field label="Target node" value={to} onChange={setChosen} options={others} />
    </Form>
  );
}

function Jobs(): VNode {
  const live = useWatch("/skein/v1/volume-jobs", {}, { everySeconds: 2 });
  const { isAdmin } = useRights();
  return (
    <Loaded live={live}>
      {({ Jobs = [] }) => (
        <div class="card">
          {Jobs.length === 0 ? (
            <Empty>No recent volume moves, backups, restores or VM migrations.</Empty>
          ) : (
            <JobTable jobs={Jobs} mayAbort={isAdmin} />
          )}
        </div>
      )}
    </Loaded>
  );
}

export function JobTable({ jobs, mayAbort }: { jobs: Job[]; mayAbort: boolean }): VNode {
  return (
    <FirstRows
      rows={jobs}
      keyOf={(row) => row.Job?.ID ?? ""}
      columns={[
        {
          title: "Job",
          cell: ({ Job, Task }) => (
            <Named
              name={`${capital(typeOf(Job))} ${[Task, Job?.Volumes?.join(", ")].filter(Boolean).join(" with ")}`}
              below={Job?.ID}
            />
          ),
        },
        { title: "Nodes", cell: (row) => [...new Set([row.Source, row.Target])].filter(Boolean).join(" to ") },
        { title: "State", cell: (row) => <Phase row={row} /> },
        { title: "Started", style: "number wide", cell: (row) => <Age time={row.Job?.CreatedAt} /> },
        mayAbort && { title: "Actions", style: "buttons", cell: (row) => <Cancel row={row} /> },
      ]}
    />
  );
}

function typeOf(job: Job["Job"]): string {
  if (job?.Type !== "restore") return job?.Type ?? "";
  return job.StandbyID ? "failover" : job.Origin === "copy" ? "copy" : "restore";
}

export function Phase({ row: { Job, Progress, RoundAge } }: { row: Job }): VNode {
  const { Activity = "", BytesDone = 0, BytesTotal = 0 } = Progress ?? {};
  const phase = Job?.Phase;
  if (Job?.Type === "standby" && Job.Round && phase !== "done") {
    const { Freeze = 0, SentBytes = 0 } = Job.Round;
    const last = `The last sync froze the replica for ${number(Freeze / 1e6)} ms and sent ${bytes(SentBytes)}.`;
    return (
      <>
        {ageOf(RoundAge)}
        <small>{[last, sentence(Job.Message || Activity)].join(" ")}</small>
      </>
    );
  }
  return (
    <>
      <Status condition={phase === "done" ? "healthy" : phase === "failed" ? "failing" : "changing"} text={phase} />
      {BytesTotal > 0 && <Bar part={BytesDone / BytesTotal} />}
      <small>
        {Job?.Message || (Job?.Pause ? `The guest was paused for ${number(Job.Pause / 1e6)} ms.` : Activity)}
      </small>
    </>
  );
}

function Cancel({ row: { Job } }: { row: Job }): VNode {
  const id = Job?.ID ?? "";
  return (
    <Action
      label="Abort"
      subject={`job ${id}`}
      isOffered={Job?.Type !== "standby" && ["copying", "stopping", "finishing"].includes(Job?.Phase ?? "")}
    >
      <Form
        title={`Abort the ${typeOf(Job)}?`}
        command={command("volume", "cancel", id)}
        run={() => call("post", "/skein/v1/volume-jobs/{id}/cancel", { id })}
        done="Job aborted."
      >
        <p>
          {Job?.Type === "migration"
            ? "The VM keeps running on its current node."
            : "The volumes are left unchanged, and stopped replicas start again."}
        </p>
      </Form>
    </Action>
  );
}
