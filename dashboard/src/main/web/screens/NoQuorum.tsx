// What an admin sees on a manager that hears no leader.
import type { VNode } from "preact";
import { useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { capital, number } from "../text/format";
import { Card, Empty, Loaded, Notice, Page } from "../ui/Page";
import { Problems, WhatIsWrong } from "../ui/Problems";
import { Named, Table } from "../ui/Table";

export function NoQuorum({ manager }: { manager: string }): VNode {
  const live = useWatch("/skein/v1/views/last-known", {}, { everySeconds: 2 });
  return (
    <Page title="No quorum">
      <Notice condition="degraded">
        <strong>This data may be outdated.</strong> {manager} can't reach a leader, so this is a read-only view of its
        last known state. The dashboard recovers automatically when a leader is available.
      </Notice>
      <Loaded live={live} isPart>
        {(known) => <Known known={known} manager={manager} />}
      </Loaded>
    </Page>
  );
}

/** The states are plain words, because a green mark would claim more than this manager knows. */
function Known({ known, manager }: { known: Schema["LastKnown"]; manager: string }): VNode {
  const { Problems: problems, Nodes, NodeCount, Services, ServiceCount } = known;
  const lost = problems.filter(({ Type }) => Type === "quorum-lost");
  const earlier = problems.filter((problem) => !lost.includes(problem));
  return (
    <>
      <WhatIsWrong problems={lost} isFrozen />
      {earlier.length > 0 && (
        <Card title="Last known problems">
          <Problems problems={earlier} isFrozen />
        </Card>
      )}
      <div class="columns">
        <Card title="Last known nodes" aside={<Shown rows={Nodes.length} total={NodeCount} />}>
          <Table
            rows={Nodes}
            keyOf={({ ID }) => ID}
            columns={[
              { title: "Name", cell: ({ Name }) => <Named name={Name} tag={Name === manager ? "this manager" : ""} /> },
              { title: "Role", cell: ({ Role }) => capital(Role) },
              { title: "Address", style: "wide", cell: ({ Address }) => Address },
              { title: "Last state", style: "faint", cell: ({ State }) => capital(State) },
            ]}
          />
        </Card>
        <Card title="Last known services" aside={<Shown rows={Services.length} total={ServiceCount} />}>
          {Services.length === 0 ? (
            <Empty>No services in the last known state.</Empty>
          ) : (
            <Table
              rows={Services}
              keyOf={({ ID }) => ID}
              columns={[
                { title: "Name", cell: ({ Name }) => <Named name={Name} /> },
                { title: "Last condition", style: "faint", cell: ({ Condition }) => capital(Condition) },
                { title: "Tasks", style: "number", cell: (row) => `${row.RunningTasks}/${row.WantedTasks}` },
              ]}
            />
          )}
        </Card>
      </div>
    </>
  );
}

function Shown({ rows, total }: { rows: number; total: number }): VNode | null {
  return total > rows ? (
    <span class="faint">
      {number(rows)} of {number(total)}
    </span>
  ) : null;
}
