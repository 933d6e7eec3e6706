// Backs up a volume now.
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { call, type Failure } from "../api/calls";
import { type Live, useRights } from "../api/hooks";
import { command } from "../text/format";
import { Field, Form } from "../ui/Action";
import { Loaded } from "../ui/Page";

/** Returns the names of all repositories. The first is one that these services back up to. */
async function repositoriesFor(services: string[]): Promise<string[]> {
  const names = (await call("get", "/skein/v1/repositories", {})).map(({ Spec }) => Spec?.Name ?? "").sort();
  if (names.length < 2) return names;
  for (const id of new Set(services)) {
    // A volume outlives its service.
    const service = await call("get", "/services/{id}", { id }).catch(() => undefined);
    const configured = service?.Spec?.VolumeBackup?.Repository?.toLowerCase();
    const found = names.find((name) => name.toLowerCase() === configured);
    if (found) return [...new Set([found, ...names])];
  }
  return names;
}

interface BackupProps {
  name: string;
  /** The names of the nodes to choose from. */
  nodes: string[];
  /** The ID of the only node. */
  nodeId?: string;
  services: string[];
}

export function Backup({ name, nodes, nodeId, services }: BackupProps): VNode {
  const { isAdmin } = useRights();
  // Deployers can use every repository, but can't list them.
  const [live, setLive] = useState<Live<string[]>>(isAdmin ? {} : { data: [] });
  const [chosen, setChosen] = useState("");
  const [node, setNode] = useState(nodes[0]);
  useEffect(() => {
    if (!isAdmin) return;
    repositoriesFor(services).then(
      (data) => setLive({ data }),
      (failure: Failure) => setLive({ failure }),
    );
  }, []);
  const hasChoice = (live.data?.length ?? 0) > 1;
  const Repository = chosen.trim() || (hasChoice ? live.data?.[0] : undefined);
  const flags = [...(node ? ["--node", node] : []), ...(Repository ? ["--repository", Repository] : [])];
  const body = { Node: nodeId ?? node, Config: { Repository } };
  return (
    <Form
      title={`Back up ${name}?`}
      command={command("volume", "backup", ...flags, name)}
      run={live.data && (() => call("post", "/skein/v1/volumes/{name}/backup", { name }, body))}
      done="Backup started."
    >
      <p>
        The backup uses the consistency mode configured for the service. By default, Skein freezes its tasks to get a
        consistent copy.
      </p>
      {nodes.length > 1 && <Field label="Node" value={node ?? ""} onChange={setNode} options={nodes} />}
      <Loaded live={live}>
        {(names) =>
          hasChoice && <Field label="Repository" value={Repository ?? ""} onChange={setChosen} options={names} />
        }
      </Loaded>
      {!isAdmin && (
        <Field
          label="Repository"
          value={chosen}
          onChange={setChosen}
          isOptional
          hint="Optional. The default is the repository of the service, or the only one of the cluster."
        />
      )}
    </Form>
  );
}
