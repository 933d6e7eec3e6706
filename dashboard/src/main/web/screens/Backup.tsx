// Backs up a volume now.
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { call, type Failure } from "../api/calls";
import type { Live } from "../api/hooks";
import type { Schema } from "../api/types";
import { command } from "../text/format";
import { Field, Form } from "../ui/Action";
import { Loaded } from "../ui/Page";

/** Returns the names of all repositories. One that a service of these replicas backs up to comes first. */
async function repositoriesFor(replicas: string[]): Promise<string[]> {
  const names = (await call("get", "/skein/v1/repositories", {})).map(({ Spec }) => Spec?.Name ?? "").sort();
  if (names.length < 2) return names;
  for (const id of new Set(replicas.map((replica) => replica.replace(/\.[^.]*$/, "")))) {
    // A volume outlives its service.
    const service = await call("get", "/services/{id}", { id }).catch(() => undefined);
    const configured = service?.Spec?.VolumeBackup?.Repository?.toLowerCase();
    const found = names.find((name) => name.toLowerCase() === configured);
    if (found) return [...new Set([found, ...names])];
  }
  return names;
}

export function Backup({ volume }: { volume: Schema["ClusterVolume"] }): VNode {
  const { Name: name, Node, NodeID, Replicas = [] } = volume;
  const [live, setLive] = useState<Live<string[]>>({});
  const [chosen, setChosen] = useState("");
  useEffect(() => {
    repositoriesFor(Replicas).then(
      (data) => setLive({ data }),
      (failure: Failure) => setLive({ failure }),
    );
  }, []);
  const Repository = (live.data?.length ?? 0) > 1 ? chosen || live.data?.[0] : undefined;
  const run = () => call("post", "/skein/v1/volumes/{name}/backup", { name }, { Node: NodeID, Config: { Repository } });
  return (
    <Form
      title={`Back up ${name}?`}
      command={command("volume", "backup", "--node", Node, ...(Repository ? ["--repository", Repository] : []), name)}
      run={live.data && run}
      done="Backup started."
    >
      <p>
        The backup uses the consistency mode configured for the service. By default, Skein freezes its tasks to get a
        consistent copy.
      </p>
      <Loaded live={live}>
        {(names) => Repository && <Field label="Repository" value={Repository} onChange={setChosen} options={names} />}
      </Loaded>
    </Form>
  );
}
