// Each node has its own volume of a name, so the snapshots of that name may be of different data.
import type { Schema } from "../api/types";

/** Whether the snapshot was taken of this volume. Data follows its replicas; without any, the node identifies it. */
export function isSnapshotOf(volume: Schema["ClusterVolume"], snapshot: Schema["VolumeSnapshot"]): boolean {
  const [now = [], then = []] = [volume.Replicas, snapshot.Replicas];
  return now.length > 0 && then.length > 0
    ? then.some((replica) => now.includes(replica))
    : snapshot.Node === volume.Node;
}
