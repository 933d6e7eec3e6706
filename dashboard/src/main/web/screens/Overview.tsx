// The first screen: is all well?
import type { ComponentChildren, VNode } from "preact";
import { useRights, useWatch } from "../api/hooks";
import type { Condition, Schema } from "../api/types";
import { href } from "../router";
import { count, number, sentence } from "../text/format";
import { prose } from "../text/prose";
import { Charts } from "../ui/Charts";
import { Icon } from "../ui/Icon";
import { Events, Progress, Stated } from "../ui/Lists";
import { Card, Command, Empty, Loaded, Page } from "../ui/Page";
import { WhatIsWrong } from "../ui/Problems";
import { Bar, Counts, Meter, Status } from "../ui/Status";
import { NoChannelHint } from "./Channels";

type Summary = Schema["Overview"];

/** With more nodes, the healthy workers get small tiles. */
const ROOMY_NODES_MAX = 12;

export function Overview(): VNode {
  const live = useWatch("/skein/v1/views/overview", {});
  return (
    <Page title="Overview">
      <Loaded live={live}>{(summary) => <Cluster summary={summary} />}</Loaded>
    </Page>
  );
}

function Cluster({ summary }: { summary: Summary }): VNode {
  const { isAdmin } = useRights();
  const doctor = useWatch("/skein/v1/doctor", { brief: true }, { everySeconds: 60, when: isAdmin });
  // The screen begins with the problems, and has newer ones than the doctor.
  const findings = doctor.data?.Findings?.filter(({ ProblemID }) => !ProblemID) ?? [];
  return (
    <Stated.Provider value={summary.Problems}>
      <Verdict summary={summary} findings={findings} />
      <WhatIsWrong
        problems={summary.Problems}
        aside={<More shown={summary.Problems.length} total={summary.ProblemCount} to="alerts" />}
      />
      {summary.ServiceTally?.Total !== 0 && <NoChannelHint isLinked />}
      {summary.RolloutCount > 0 && (
        <Card title="Running deployments" aside={<More shown={summary.Rollouts.length} total={summary.RolloutCount} />}>
          {summary.Rollouts.map((rollout) => (
            <Progress key={`${rollout.Kind} ${rollout.Name}`} rollout={rollout} isNamed />
          ))}
        </Card>
      )}
      {summary.ServiceTally?.Total === 0 && (
        <Card title="No services yet">
          <Empty>
            To deploy a Compose project, run this command in its directory.
            <Command text="skein stack deploy" />
          </Empty>
        </Card>
      )}
      <Card
        title="Nodes"
        aside={<More shown={summary.Nodes.length} total={summary.NodeTally?.Total ?? 0} to="nodes" />}
      >
        <NodeTiles nodes={summary.Nodes} />
      </Card>
      <Charts of={{}} limit={3} />
      <div class="columns">
        <Events events={summary.Events} limit={10} />
        {isAdmin && (
          <Card title="Diagnostics" aside={<code class="faint">skein doctor</code>}>
            <Loaded live={doctor} isPart>
              {({ PassedCount = 0 }) => <Diagnosis findings={findings} passed={PassedCount} />}
            </Loaded>
          </Card>
        )}
      </div>
    </Stated.Provider>
  );
}

function More({ shown, total, to = "services" }: { shown: number; total: number; to?: string }): VNode | null {
  return total > shown ? <a href={href([to], { sort: "condition" })}>{number(total - shown)} more</a> : null;
}

function verdictOf(summary: Summary, findings: Schema["Diagnosis.Finding"][]): [Condition, string] {
  if (summary.ProblemCount > 0) {
    const isFailing = summary.Problems.some(({ Condition }) => Condition === "failing");
    return [isFailing ? "failing" : "degraded", `${count(summary.ProblemCount, "problem")} detected`];
  }
  if (findings.some(({ Severity }) => Severity !== "warning")) {
    return ["degraded", "Services are running, but a diagnostic check failed"];
  }
  const isChanging = summary.RolloutCount > 0 || summary.ServiceTally?.Changing || summary.NodeTally?.Changing;
  return isChanging ? ["changing", "Changes in progress, no problems detected"] : ["healthy", "No problems detected"];
}

function Verdict({ summary, findings }: { summary: Summary; findings: Schema["Diagnosis.Finding"][] }): VNode {
  const { Leader, Managers, ManagersReachable, Quorum, RunningTasks, WantedTasks, NodeTally, ServiceTally } = summary;
  const [condition, words] = verdictOf(summary, findings);

  return (
    <section class="card verdict">
      <h2 aria-live="polite">
        <Icon name={condition} />
        {words}
      </h2>
      <div class="figures">
        <Figure title="Services" link={href(["services"])} value={ServiceTally?.Total ?? 0}>
          <Counts tally={ServiceTally} withWords />
        </Figure>
        <Figure title="Tasks running" value={RunningTasks} of={WantedTasks}>
          <Bar
            part={WantedTasks ? RunningTasks / WantedTasks : 0}
            condition={RunningTasks >= WantedTasks ? "healthy" : summary.ProblemCount > 0 ? "degraded" : "changing"}
          />
        </Figure>
        <Figure title="Nodes" link={href(["nodes"])} value={NodeTally?.Total ?? 0}>
          <Counts tally={NodeTally} withWords />
        </Figure>
        <Figure title="Managers reachable" value={ManagersReachable} of={Managers}>
          <span>
            <a href={href(["nodes", Leader])}>{Leader}</a> is the leader · quorum {Quorum}
          </span>
        </Figure>
      </div>
    </section>
  );
}

function Figure(props: {
  title: string;
  link?: string;
  value: number;
  of?: number;
  children: ComponentChildren;
}): VNode {
  return (
    <div>
      {props.link ? <a href={props.link}>{props.title}</a> : <span>{props.title}</span>}
      <strong>
        {number(props.value)} {props.of !== undefined && <small>of {number(props.of)}</small>}
      </strong>
      {props.children}
    </div>
  );
}

function NodeTiles({ nodes }: { nodes: Schema["NodeRow"][] }): VNode {
  const isSmall = ({ Role, Condition }: Schema["NodeRow"]): boolean =>
    nodes.length > ROOMY_NODES_MAX && Role === "worker" && Condition === "healthy";
  const small = nodes.filter(isSmall);
  return (
    <>
      <ul class="nodes">{nodes.map((node) => !isSmall(node) && <NodeTile key={node.ID} node={node} />)}</ul>
      {small.length > 0 && (
        <div class="workers">
          <h3>{count(small.length, "healthy worker")}, with task counts</h3>
          <ul class="nodes dense">
            {small.map((node) => (
              <SmallTile key={node.ID} node={node} />
            ))}
          </ul>
          <a href={href(["nodes"])}>Show all nodes</a>
        </div>
      )}
    </>
  );
}

/** Only tasks that are not healthy get a mark, so that they stand out. */
function SmallTile({ node }: { node: Schema["NodeRow"] }): VNode {
  const { Healthy = 0, Total = 0 } = node.Tasks ?? {};
  return (
    <li>
      <div class="who">
        <a href={href(["nodes", node.ID])} title={node.Name}>
          {node.Name}
        </a>
        {Healthy === Total ? number(Total) : <Counts tally={node.Tasks} />}
      </div>
      <Meter node={node} of="NanoCPUs" label="CPU" />
      <Meter node={node} of="MemoryBytes" label="Mem" />
    </li>
  );
}

function NodeTile({ node }: { node: Schema["NodeRow"] }): VNode {
  return (
    <li class={node.Condition}>
      <div class="who">
        <Icon name={node.Condition} label={node.State} />
        <a href={href(["nodes", node.ID])} title={node.Name}>
          {node.Name}
        </a>
        <span class={`role ${node.Role}`}>
          {node.Role === "leader" && <Icon name="leader" />}
          {node.Role}
        </span>
      </div>
      <div class="tasks">
        {node.State === "ready" ? <span>Tasks</span> : <Status condition={node.Condition} text={node.State} />}
        <Counts tally={node.Tasks} />
      </div>
      <Meter node={node} of="NanoCPUs" label="CPU" />
      <Meter node={node} of="MemoryBytes" label="Mem" />
    </li>
  );
}

/** Nodes that have the same finding share a row. */
function Diagnosis({ findings, passed }: { findings: Schema["Diagnosis.Finding"][]; passed: number }): VNode {
  const groups = new Map<string, Schema["Diagnosis.Finding"][]>();
  for (const finding of findings) {
    const key = `${finding.Severity === "warning"} ${finding.Check} ${finding.Detail}`;
    groups.set(key, [...(groups.get(key) ?? []), finding]);
  }
  const shownMax = 10;
  const shown = [...groups].sort(([one], [other]) => one.localeCompare(other)).slice(0, shownMax);
  return (
    <ul class="rows">
      {shown.map(([key, all]) => {
        const { Check, Detail, Severity } = all[0] ?? {};
        const condition = Severity === "warning" ? "degraded" : "failing";
        return (
          <li key={key}>
            <Icon name={condition} label={Severity === "warning" ? "warning" : "error"} />
            <div>
              <strong>{Check}</strong>{" "}
              <span class="faint">
                {all.length > 5 ? count(all.length, "node") : all.map(({ Node }) => Node).join(", ")}
              </span>
              <p>{sentence(prose(Detail ?? ""))}</p>
            </div>
          </li>
        );
      })}
      <li>
        <Icon name="healthy" />
        <div>
          {count(passed, "check")} passed.
          {groups.size > shownMax && ` Run skein doctor to see ${count(groups.size - shownMax, "more finding")}.`}
        </div>
      </li>
    </ul>
  );
}
