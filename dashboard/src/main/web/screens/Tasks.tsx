import type { VNode } from "preact";
import { useRights, useWatch } from "../api/hooks";
import { here, href } from "../router";
import { capital } from "../text/format";
import { Action } from "../ui/Action";
import { useUnstated } from "../ui/Lists";
import { Age, cpuOf, memoryOf, Status } from "../ui/Status";
import { Choices, Listing, Named, useChoice, useListQuery } from "../ui/Table";
import { Migrate } from "./Migrate";

const SCOPES = ["current", "with history"];

export function Tasks(props: {
  of: { service?: string; stack?: string; node?: string };
  opensTerminals?: boolean;
}): VNode {
  const { of, opensTerminals = false } = props;
  const { isAdmin } = useRights();
  const unstated = useUnstated();
  const all = useChoice("tasks", SCOPES) !== "current";
  const live = useWatch("/skein/v1/views/tasks", { ...useListQuery(), ...of, all });
  return (
    <Listing
      noun="tasks"
      live={live}
      isPart
      tools={<Choices name="tasks" label="Task filter" choices={SCOPES} />}
      keyOf={(row) => row.ID}
      empty={
        of.node
          ? "No tasks are running on this node."
          : "No tasks are running. Scale the service up, or select “With history” to see past tasks."
      }
      columns={[
        {
          title: "Task",
          sort: "name",
          cell: (row) => (
            <>
              <Named name={row.Name} link={of.service ? undefined : href(["services", row.Service])} />
              {row.Machine && <span class="tag">VM</span>}
              {!row.Current && <span class="tag">outdated spec</span>}
              {row.Machine && <small>{row.Machine}</small>}
            </>
          ),
        },
        {
          title: "State",
          sort: "condition",
          cell: (row) => (
            <>
              <Status condition={row.Condition} text={row.State} />
              {unstated(row.Message) && <small>{unstated(row.Message)}</small>}
            </>
          ),
        },
        !of.node && {
          title: "Node",
          cell: (row) => (row.NodeID ? <a href={href(["nodes", row.NodeID])}>{row.Node}</a> : "–"),
        },
        { title: "Image", style: "wide faint", cell: (row) => row.Image },
        { title: "CPU", sort: "cpu", style: "number wide", cell: (row) => cpuOf(row.Load) },
        { title: "Memory", sort: "memory", style: "number wide", cell: (row) => memoryOf(row.Load) },
        { title: "Since", sort: "updated", style: "number wide", cell: (row) => <Age time={row.Since} /> },
        opensTerminals && {
          title: "Open",
          style: "buttons short wide",
          cell: (row) =>
            row.State === "running" && (
              <div class="actions">
                {(row.Machine ? ["console", "screen"] : ["terminal"]).map((tab) => (
                  <a key={tab} href={here({ tab, task: row.Name })} aria-label={`${capital(tab)} in ${row.Name}`}>
                    {capital(tab)}
                  </a>
                ))}
                {isAdmin && row.Machine && (
                  <Action label="Migrate" subject={row.Name} isOffered={!row.MigrationID}>
                    <Migrate task={row} />
                  </Action>
                )}
              </div>
            ),
        },
      ]}
    />
  );
}
