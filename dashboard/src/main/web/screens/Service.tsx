import type { VNode } from "preact";
import { useRights, useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { href } from "../router";
import { command, count } from "../text/format";
import { prose } from "../text/prose";
import { Charts } from "../ui/Charts";
import { Icon } from "../ui/Icon";
import { Differences, Events, Facts, Progress, Stated } from "../ui/Lists";
import { Card, Empty, Loaded, Page, Tabs } from "../ui/Page";
import { WhatIsWrong } from "../ui/Problems";
import { Status } from "../ui/Status";
import { RouteEdit, SettingEdits } from "./Edits";
import { lastLinesOf } from "./LastLines";
import { Logs } from "./Logs";
import { RouteTable } from "./Routes";
import { ServiceActions } from "./ServiceActions";
import { Tasks } from "./Tasks";
import { Terminal } from "./Terminal";

export function Service({ name }: { name: string }): VNode {
  const live = useWatch("/skein/v1/views/services/{id}", { id: name });
  const row = live.data?.Service;
  const manages = useRights().manages(row?.Stack ?? "");
  return (
    <Page
      title={row?.Name ?? name}
      parent="services"
      status={row && <Status condition={row.Condition} />}
      about={
        row && (
          <>
            {row.Manual && row.RunningTasks === 0
              ? "Runs only on request"
              : `${row.RunningTasks} of ${count(row.WantedTasks, "task")} running`}{" "}
            · {row.Mode} · {row.Image}
            {row.Machine && ` · virtual machine with ${row.Machine}`}
            {row.Stack && (
              <>
                {" · in the stack "}
                <a href={href(["stacks", row.Stack])}>{row.Stack}</a>
              </>
            )}
          </>
        )
      }
      actions={live.data && row && manages && <ServiceActions view={live.data} service={row} />}
    >
      <Loaded live={live}>{(view) => row && <Details view={view} service={row} manages={manages} />}</Loaded>
    </Page>
  );
}

function Details({
  view,
  service,
  manages,
}: {
  view: Schema["ServiceView"];
  service: Schema["ServiceRow"];
  manages: boolean;
}): VNode {
  const { Rollout, Changes } = view;
  const problems = view.Explanation?.Problems ?? [];
  return (
    <Tabs
      hidden={manages ? [] : ["logs", "terminal", "console", "screen"]}
      tabs={{
        overview: () => (
          <Stated.Provider value={problems}>
            <WhatIsWrong problems={problems} below={manages ? lastLinesOf : undefined} />
            {Rollout && isNews(Rollout) && (
              <Card title="Rollout">
                <Progress rollout={Rollout} />
              </Card>
            )}
            {view.Explanation && <Explanation explanation={view.Explanation} service={service} />}
            <Tasks of={{ service: service.ID }} opensTerminals={manages} />
            {service.Machine && <Facts title="Virtual machine" facts={view.Hardware} />}
            <Charts of={{ service: service.ID }} />
            <Events events={view.Events} limit={10} />
          </Stated.Provider>
        ),
        logs: () => <Logs kind="service" name={service.Name} />,
        ...(service.Machine
          ? {
              console: () => <Terminal service={service} kind="console" />,
              screen: () => <Terminal service={service} kind="screen" />,
            }
          : { terminal: () => <Terminal service={service} kind="terminal" /> }),
        routes: () => (
          <>
            {manages && <RouteEdit view={view} service={service} />}
            <RouteTable routes={view.Routes} />
          </>
        ),
        settings: () => (
          <>
            {manages && <SettingEdits view={view} service={service} />}
            <div class="columns">
              <Facts title="Settings" facts={view.Facts} />
              <Card title="Changes in the last update">
                {Changes.length === 0 ? (
                  <Empty>No update has changed this service's settings.</Empty>
                ) : (
                  <div class="inset">
                    <Differences changes={Changes} />
                  </div>
                )}
              </Card>
            </div>
          </>
        ),
      }}
    />
  );
}

/** An update that has ended well leaves the screen after a while. */
const isNews = ({ Condition, StartedAt = "" }: Schema["Rollout"]): boolean =>
  Condition !== "healthy" || Date.now() - Date.parse(StartedAt) < 15 * 60_000;

function Explanation(props: {
  explanation: Schema["ExplainServiceResponse"];
  service: Schema["ServiceRow"];
}): VNode | null {
  const { AsDesired, Sentences = [], Slots = [], SlotsOmitted = 0, Problems = [] } = props.explanation;
  const { Condition, Name } = props.service;
  if (AsDesired && Condition !== "degraded" && Condition !== "failing") return null;
  const shown = Slots.slice(0, 5);
  const nodesByReason = new Map<string, Set<string>>();
  for (const { NodeName = "", Reason = "" } of Slots.flatMap(({ Refusals = [] }) => Refusals)) {
    nodesByReason.set(Reason, (nodesByReason.get(Reason) ?? new Set<string>()).add(NodeName));
  }
  // The problems tell the cause. Only the nodes' reasons for refusing a task add to it.
  const isStated = Problems.length > 0 && Condition !== "changing";
  if (isStated && nodesByReason.size === 0) return null;
  const more = Slots.length - shown.length + SlotsOmitted;
  return (
    <Card
      title={isStated ? "Why tasks can't be scheduled" : "Status details"}
      aside={<code class="faint">{command("service", "explain", Name)}</code>}
    >
      <ul class="rows">
        <li>
          <Icon name={Condition} />
          <div>
            {!isStated && Sentences.map((text) => <div key={text}>{prose(text)}</div>)}
            {!isStated && shown.map(({ Slot, Sentence = "" }) => <p key={Slot}>{prose(Sentence)}</p>)}
            {[...nodesByReason].slice(0, 5).map(([reason, nodes]) => (
              <p key={reason}>
                {nodes.size > 5 ? count(nodes.size, "node") : [...nodes].sort().join(", ")}: {prose(reason)}
              </p>
            ))}
            {!isStated && more > 0 && <p>Run skein service explain to see {count(more, "more slot")}.</p>}
          </div>
        </li>
      </ul>
    </Card>
  );
}
