// A stack's volumes and backups. Unlike the screen of all volumes, this one is open to the stack's deployers.
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { call, type Failure } from "../api/calls";
import { type Live, useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { dateTime } from "../text/format";
import { Action, Warnings } from "../ui/Action";
import { Card, Empty, Loaded } from "../ui/Page";
import { FirstRows, Named } from "../ui/Table";
import { Backup } from "./Backup";
import { Rename } from "./Rename";
import { RestoreSnapshot } from "./Restore";
import { JobTable } from "./Volumes";

const VOLUMES_MAX = 200;
const JOBS_MAX = 10;

export function StackVolumes({ stack }: { stack: string }): VNode {
  const live = useWatch("/skein/v1/views/resources/{kind}", { kind: "volumes", stack, limit: VOLUMES_MAX });
  const names = live.data?.Rows.map(({ Name }) => Name) ?? [];
  const all = useWatch("/skein/v1/volume-jobs", {}, { everySeconds: 2 });
  const jobs = all.data?.Jobs?.filter(({ Job }) => Job?.Volumes?.some((name) => names.includes(name))) ?? [];
  const finished = jobs.filter(({ Job }) => Job?.Type === "backup" && Job.Phase === "done");
  return (
    <Loaded live={live} isPart>
      {({ Rows }) => (
        <>
          <Card title="Volumes">
            {Rows.length === 0 ? (
              <Empty>The services of this stack mount no named volumes.</Empty>
            ) : (
              <List rows={Rows} />
            )}
          </Card>
          {jobs.length > 0 && (
            <Card title="Recent jobs">
              <JobTable jobs={jobs.slice(0, JOBS_MAX)} mayAbort />
            </Card>
          )}
          {(all.data || all.failure) && (
            <Backups stack={stack} volumes={names} version={finished.map(({ Job }) => Job?.ID).join()} />
          )}
        </>
      )}
    </Loaded>
  );
}

function List({ rows }: { rows: Schema["ResourceRow"][] }): VNode {
  const actions = ({ Name, Nodes, UsedBy }: Schema["ResourceRow"]): VNode => (
    <div class="actions">
      <Action label="Back up" subject={Name}>
        <Backup name={Name} nodes={Nodes} services={UsedBy} />
      </Action>
      <Action label="Rename" subject={Name}>
        <Rename name={Name} />
      </Action>
    </div>
  );
  return (
    <FirstRows
      rows={rows}
      keyOf={({ Name }) => Name}
      columns={[
        { title: "Name", cell: ({ Name }) => <Named name={Name} /> },
        { title: "Nodes", cell: ({ Detail }) => Detail || "–" },
        { title: "Used by", cell: ({ UsedBy }) => UsedBy.join(", ") },
        { title: "Actions", style: "buttons", cell: actions },
      ]}
    />
  );
}

/** A listing opens every repository, so it is repeated only when `version` changes. */
function Backups({ stack, volumes, version }: { stack: string; volumes: string[]; version: string }): VNode {
  const [live, setLive] = useState<Live<Schema["SnapshotList"]>>({});
  useEffect(() => {
    let isCurrent = true;
    call("get", "/skein/v1/volume-snapshots", {}).then(
      (data) => isCurrent && setLive({ data }),
      (failure: Failure) => isCurrent && setLive({ failure }),
    );
    return () => {
      isCurrent = false;
    };
  }, [version]);
  const timeOf = ({ Time = "" }: Schema["VolumeSnapshot"]): string => dateTime(Date.parse(Time));
  const restore = (snapshot: Schema["VolumeSnapshot"]): VNode => (
    <Action label="Restore" subject={`${snapshot.Volume} from ${timeOf(snapshot)}`} kind="danger">
      <RestoreSnapshot snapshot={snapshot} replicas={snapshot.Replicas ?? []} />
    </Action>
  );
  return (
    <Card title="Backups">
      <Loaded live={live}>
        {({ Snapshots = [], Warnings: unread = [] }) => {
          // The snapshots of release 0.9.0 name no stack.
          const own = Snapshots.filter(({ Stack, Volume = "" }) =>
            Stack ? Stack === stack : volumes.includes(Volume),
          );
          return (
            <>
              <Warnings texts={unread} />
              {own.length === 0 ? (
                <Empty>No backups of this stack were found.</Empty>
              ) : (
                <FirstRows
                  rows={own}
                  keyOf={({ Repository, ID }) => `${Repository} ${ID}`}
                  columns={[
                    { title: "Volume", cell: ({ Volume = "", ID }) => <Named name={Volume} below={ID?.slice(0, 8)} /> },
                    { title: "Time", style: "short", cell: timeOf },
                    { title: "Replicas", cell: ({ Replicas, Node }) => `${Replicas?.join(", ") || "None"} on ${Node}` },
                    { title: "Repository", cell: ({ Repository }) => Repository },
                    { title: "Actions", style: "buttons", cell: restore },
                  ]}
                />
              )}
            </>
          );
        }}
      </Loaded>
    </Card>
  );
}
