// The plan of a consolidation by usage, as a picture of the nodes before and after.
import type { VNode } from "preact";
import { call } from "../api/calls";
import { useRights, useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { here, href, useParam } from "../router";
import { bytes, command, count, days, number, sentence } from "../text/format";
import { Action, Form, Warnings } from "../ui/Action";
import { Card, Command, Loaded, Notice } from "../ui/Page";
import { Choices, FirstRows, Named, useChoice } from "../ui/Table";

type Plan = Schema["Consolidation"];
type Node = Schema["PlannedNode"];

const LOADS = ["measured load", "1.5 times", "2 times"];

export function Consolidation({ minHistory }: { minHistory?: string }): VNode {
  const { isAdmin } = useRights();
  const last = useWatch("/swarm", {}, { when: isAdmin }).data?.Rearrangement;
  if (last?.Purpose === "consolidate" && last.State === "moving") return <Progress replicas={last.MoveCount ?? 0} />;
  return (
    <>
      {last?.Purpose === "consolidate" && <p class="faint">Last consolidation: {last.Message}.</p>}
      <Proposal key={last?.ID} minHistory={minHistory} />
    </>
  );
}

function Proposal({ minHistory }: { minHistory?: string }): VNode {
  const loadFactor = Number.parseFloat(useChoice("load", LOADS)) || undefined;
  const without = useParam("without");
  const live = useWatch("/skein/v1/consolidation", { minHistory, loadFactor, without }, { everySeconds: 30 });
  const words = ["swarm", "consolidate", "--by", "usage", ...(minHistory ? ["--min-history", minHistory] : [])];
  const whatIf = [...(loadFactor ? ["--load", loadFactor] : []), ...(without ? ["--without", without] : [])];
  return (
    <>
      <div class="tools">
        <Choices name="load" label="Load" choices={LOADS} />
        {without && <a href={here({ without: "" })}>Include {without} again</a>}
      </div>
      <Loaded live={live}>
        {(plan) => (
          <>
            {plan.Problems.map((text) => (
              <Notice key={text} condition="failing">
                {sentence(text)}
              </Notice>
            ))}
            <Warnings texts={plan.Warnings} />
            <Card
              title={verdict(plan)}
              aside={whatIf.length === 0 && <Apply plan={plan} words={words} minHistory={minHistory} />}
            >
              <Machines title="Current" nodes={plan.Nodes} isAfter={false} />
              <Machines title="After consolidation" nodes={plan.Nodes} isAfter />
              <p class="legend">
                <span class="cpus">CPU</span> <span class="memory">Memory</span> Each bar shows the busiest hour in{" "}
                {days(plan.Days)} of history, plus the safety margin.
              </p>
            </Card>
            <Reasons nodes={plan.Nodes} />
            {plan.Moves.length > 0 && <Moves plan={plan} />}
            <Command text={command(...words, ...whatIf)} />
          </>
        )}
      </Loaded>
    </>
  );
}

function verdict({ Nodes, WattsSaved, CostSaved }: Plan): string {
  const emptied = Nodes.filter((node) => node.Emptied).length;
  if (emptied === 0) return "No node can be shut down";
  const saved = [WattsSaved > 0 && `${number(WattsSaved)} W`, CostSaved > 0 && `a cost of ${number(CostSaved)}`];
  const saving = saved.filter(Boolean).join(" and ");
  return `${emptied} of ${count(Nodes.length, "node")} can be shut down${saving && `, which saves ${saving}`}`;
}

function Machines({ title, nodes, isAfter }: { title: string; nodes: Node[]; isAfter: boolean }): VNode {
  return (
    <div class="machines">
      <h3>{title}</h3>
      <ul aria-label={title}>
        {nodes.map((node) => {
          const isOff = isAfter && node.Emptied;
          const used = isAfter ? node.After : node.Before;
          return (
            <li key={node.ID} class={isOff ? "off" : undefined}>
              <div class="machine">
                {isOff ? (
                  "Off"
                ) : (
                  <>
                    <Level kind="cpus" label="CPU" used={used?.CPUs} size={(node.Size?.NanoCPUs ?? 0) / 1e9} />
                    <Level kind="memory" label="Memory" used={used?.MemoryBytes} size={node.Size?.MemoryBytes} />
                  </>
                )}
              </div>
              <strong title={node.Name}>{node.Name}</strong>
              <small>{count(isAfter ? node.ReplicasAfter : node.ReplicasBefore, "replica")}</small>
            </li>
          );
        })}
      </ul>
    </div>
  );
}

function Level(props: { kind: string; label: string; used?: number; size?: number }): VNode {
  const percent = Math.round(props.size ? (100 * (props.used ?? 0)) / props.size : 0);
  return (
    <span class={`level ${percent > 100 ? "over" : props.kind}`} role="img" aria-label={`${props.label} ${percent}%`}>
      <b>{percent}%</b>
      <span>
        <span style={{ height: `${Math.min(100, percent)}%` }} />
      </span>
    </span>
  );
}

function Reasons({ nodes }: { nodes: Node[] }): VNode {
  return (
    <Card title="Nodes">
      <FirstRows
        rows={nodes}
        keyOf={(node) => node.ID}
        columns={[
          { title: "Node", cell: (node) => <Named name={node.Name} link={href(["nodes", node.ID])} /> },
          { title: "Plan", style: "short", cell: (node) => (node.Emptied ? "Shut down" : "Keep") },
          { title: "Reason", cell: (node) => sentence(node.Reason) },
          {
            title: "What if",
            style: "short wide",
            cell: (node) => <a href={here({ without: node.Name })}>Without {node.Name}</a>,
          },
        ]}
      />
    </Card>
  );
}

function Moves({ plan: { Moves, VolumeBytes } }: { plan: Plan }): VNode {
  return (
    <Card title={`${count(Moves.length, "move")}${VolumeBytes > 0 ? `, with ${bytes(VolumeBytes)} of data` : ""}`}>
      <FirstRows
        rows={Moves}
        keyOf={(_, index) => index}
        columns={[
          {
            title: "Replica",
            cell: (move) => (
              <Named
                name={move.Replica}
                tag={move.Move?.Live ? "live migration" : undefined}
                below={move.Move?.Volumes?.join(", ")}
              />
            ),
          },
          { title: "From", cell: (move) => move.From },
          { title: "To", cell: (move) => move.To },
          {
            title: "Data",
            style: "number",
            cell: ({ VolumeBytes: size }) => (size > 0 ? bytes(size) : size < 0 ? "unknown" : "–"),
          },
        ]}
      />
    </Card>
  );
}

function Apply({ plan, words, minHistory }: { plan: Plan; words: string[]; minHistory?: string }): VNode {
  const { isAdmin } = useRights();
  return (
    <Action label="Apply" kind="primary" isOffered={isAdmin && plan.Moves.length > 0 && plan.Problems.length === 0}>
      <Form
        title={`Move ${count(plan.Moves.length, "replica")}?`}
        command={command(...words, "--apply")}
        run={() => call("post", "/skein/v1/consolidation", { minHistory })}
        done="Consolidation started."
      >
        <p>
          Skein recalculates the plan, pauses the nodes to be shut down, and empties them one at a time. Virtual
          machines are live-migrated where possible. Other replicas with volumes stop briefly. Replicas without volumes
          start on the new node before they stop on the old one.
        </p>
      </Form>
    </Action>
  );
}

function Progress({ replicas }: { replicas: number }): VNode {
  return (
    <Card
      title={`A consolidation is moving ${count(replicas, "replica")}`}
      aside={
        <Action label="Stop">
          <Form
            title="Stop the consolidation?"
            command={command("swarm", "consolidate", "--stop")}
            run={() => call("post", "/skein/v1/swarm/rebalance/stop", {}).then(() => null)}
            done="Consolidation stopped."
          >
            <p>Moves in progress will finish. Paused nodes stay paused until you activate them.</p>
          </Form>
        </Action>
      }
    >
      <p class="inset">Wait for the consolidation to finish before you shut down any node.</p>
    </Card>
  );
}
