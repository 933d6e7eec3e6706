// Replaces a volume by one of its snapshots.
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { call, type Failure } from "../api/calls";
import type { Live } from "../api/hooks";
import type { Schema } from "../api/types";
import { clock, command, date } from "../text/format";
import { isSnapshotOf } from "../text/snapshots";
import { Field, Form, Warnings } from "../ui/Action";
import { Loaded } from "../ui/Page";
import { Review } from "../ui/Review";

type Snapshot = Schema["VolumeSnapshot"];

function timeOf({ Time = "" }: Snapshot): string {
  return `${date(Date.parse(Time))} ${clock(Date.parse(Time))}`;
}

const labelOf = (snapshot: Snapshot): string =>
  [timeOf(snapshot), snapshot.Replicas?.join(", "), snapshot.Node, snapshot.Repository, snapshot.ID?.slice(0, 8)]
    .filter(Boolean)
    .join(" · ");

export function Restore({ volume }: { volume: Schema["ClusterVolume"] }): VNode {
  const { Name = "", Node, NodeID, Replicas = [] } = volume;
  const [live, setLive] = useState<Live<Schema["SnapshotList"]>>({});
  const [label, setLabel] = useState("");
  useEffect(() => {
    call("get", "/skein/v1/volume-snapshots", { name: Name }).then(
      (data) => setLive({ data }),
      (failure: Failure) => setLive({ failure }),
    );
  }, []);
  const { Snapshots = [], Warnings: unread = [] } = live.data ?? {};
  const own = Snapshots.filter((each) => isSnapshotOf(volume, each));
  const chosen = own.find((each) => labelOf(each) === label) ?? own[0];
  const title = `Restore ${Name} on ${Node}`;
  if (chosen === undefined) {
    return (
      <Form title={title}>
        <Warnings texts={unread} />
        <Loaded live={live}>
          {() => (
            <p>
              No backup of {Name} was found {Replicas.length > 0 ? `for ${Replicas.join(", ")}` : `for ${Node}`}.
              {Snapshots.length > 0 &&
                ` Other volumes of this name have backups, which “${command("volume", "snapshots", Name)}” lists.`}
            </p>
          )}
        </Loaded>
      </Form>
    );
  }
  return (
    <RestoreSnapshot snapshot={chosen} replicas={Replicas} node={{ ID: NodeID, Name: Node }}>
      <Warnings texts={unread} />
      <Field label="Backup" value={labelOf(chosen)} onChange={setLabel} options={own.map(labelOf)} />
    </RestoreSnapshot>
  );
}

interface RestoreSnapshotProps {
  snapshot: Snapshot;
  replicas: string[];
  /** Without it, the leader chooses the node that now has the snapshot's replicas. */
  node?: { ID?: string; Name?: string };
  children?: ComponentChildren;
}

export function RestoreSnapshot({ snapshot, replicas, node, children }: RestoreSnapshotProps): VNode {
  const { ID, Repository, Volume: Name } = snapshot;
  const ask = (DryRun: boolean) =>
    call(
      "post",
      "/skein/v1/volumes/restore",
      {},
      { Name, Snapshot: ID, Repository, To: node?.ID, Overwrite: true, DryRun },
    );
  const options = [
    "--repository",
    Repository,
    "--snapshot",
    ID?.slice(0, 8),
    node && "--to",
    node?.Name,
    "--overwrite",
  ];
  return (
    <Review
      title={node ? `Restore ${Name} on ${node.Name}` : `Restore ${Name}`}
      command={command("volume", "restore", ...options, Name)}
      preview={() => ask(true)}
      show={({ Jobs = [], Warnings: warnings = [] }) => (
        <>
          <ul class="changes">
            {Jobs.map(({ Job, Source, Target }) => (
              <li key={Job?.ID}>
                Replace <strong>{Job?.Volumes?.join(", ")}</strong> on {Source || Target} with the backup from{" "}
                {timeOf(snapshot)}
                {Source && Source !== Target && `, on ${Target}`}
              </li>
            ))}
            {replicas.length > 0 && <li>Stop {replicas.join(", ")} while the data is replaced</li>}
          </ul>
          <p>
            The volume loses everything written since the backup. Skein keeps the current data for 7 days as a retained
            copy, which an admin can recover with “skein volume recover”.
          </p>
          <Warnings texts={warnings} />
        </>
      )}
      run={() => ask(false).then(() => null)}
      done={`Restore started. ${node ? "The Jobs tab" : "“Recent jobs”"} shows its progress.`}
    >
      {children}
    </Review>
  );
}
