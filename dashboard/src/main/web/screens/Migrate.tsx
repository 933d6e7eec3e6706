// Moves a running virtual machine to another node.
import { Fragment, type VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { call, type Failure } from "../api/calls";
import { type Live, useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { command } from "../text/format";
import { Field, Form, Warnings } from "../ui/Action";
import { Loaded } from "../ui/Page";
import { Phase } from "./Volumes";

const BEST = "Choose automatically";
const FALLBACKS = ["Leave it where it is", "Restart it on the other node"];

export function Migrate({ task }: { task: Schema["TaskRow"] }): VNode {
  const nodes = useWatch("/skein/v1/views/nodes", { limit: 200 }, { everySeconds: 30 }).data?.Rows ?? [];
  const others = nodes.filter((node) => node.ID !== task.NodeID && node.State === "ready").map((node) => node.Name);
  const [chosen, setChosen] = useState(BEST);
  const [fallback, setFallback] = useState(FALLBACKS[0] ?? "");
  const [plan, setPlan] = useState<Live<Schema["VolumeJobList"]>>({});
  const To = chosen === BEST ? "" : chosen;
  const Cold = fallback !== FALLBACKS[0];
  const migrate = (target: string, DryRun: boolean) =>
    call("post", "/skein/v1/tasks/{id}/migrate", { id: task.ID }, { To: target, Cold, DryRun });
  useEffect(() => {
    let isCurrent = true;
    setPlan({});
    migrate(To, true).then(
      (data) => isCurrent && setPlan({ data }),
      (failure: Failure) => isCurrent && setPlan({ failure }),
    );
    return () => {
      isCurrent = false;
    };
  }, [To, Cold]);
  const run = async (): Promise<{ show?: VNode }> => {
    // The VM goes where the preview said, even if another node has become the best one since.
    const previewed = (plan.data?.Jobs?.[0] ?? plan.data?.Replacement)?.Target;
    const id = (await migrate(To || (previewed ?? ""), false)).Jobs?.[0]?.Job?.ID;
    return { show: id ? <Following id={id} /> : undefined };
  };
  return (
    <Form
      title={`Migrate ${task.Name}`}
      command={command("task", "migrate", ...(To ? ["--to", To] : []), Cold && "--cold", task.Name)}
      run={run}
      done={`${task.Name} is migrating.`}
    >
      <Field label="Target node" value={chosen} onChange={setChosen} options={[BEST, ...others]} />
      <Field label="If live migration is not possible" value={fallback} onChange={setFallback} options={FALLBACKS} />
      <Loaded live={plan}>{(answer) => <Plan answer={answer} />}</Loaded>
    </Form>
  );
}

function Plan({ answer }: { answer: Schema["VolumeJobList"] }): VNode {
  const row = answer.Jobs?.[0];
  const { Source, Target } = row ?? answer.Replacement ?? {};
  const volumes = row?.Job?.Volumes ?? [];
  return (
    <>
      <p role="status">
        {row?.Job?.Type === "migration"
          ? `The VM will keep running, with its addresses and connections, and move from ${Source} to ${Target}.`
          : `The VM will stop on ${Source}, and boot again on ${Target}.`}
        {volumes.length > 0 && ` These volumes move with it: ${volumes.join(", ")}.`}
      </p>
      <Warnings texts={answer.Warnings ?? []} />
    </>
  );
}

function Following({ id }: { id: string }): VNode {
  const live = useWatch("/skein/v1/volume-jobs/{id}", { id }, { everySeconds: 1 });
  return (
    <Loaded live={live}>
      {({ Jobs = [] }) =>
        Jobs.map((row) => (
          <Fragment key={id}>
            <p>
              From {row.Source} to {row.Target}. Closing this dialog does not stop the job.
            </p>
            <div class="phase" role="status">
              <Phase row={row} />
            </div>
          </Fragment>
        ))
      }
    </Loaded>
  );
}
