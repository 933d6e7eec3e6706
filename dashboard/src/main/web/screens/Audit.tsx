import type { VNode } from "preact";
import { useWatch } from "../api/hooks";
import type { Condition, Schema } from "../api/types";
import { useParam } from "../router";
import { clock, command, count, date } from "../text/format";
import { Warnings } from "../ui/Action";
import { Empty, Loaded, Page } from "../ui/Page";
import { Status } from "../ui/Status";
import { Choices, Named, Search, Table, useChoice } from "../ui/Table";

const OUTCOMES = ["all", "done", "refused", "failed"];
const TAILS = ["100 records", "1000 records"];
const CONDITIONS: Record<Schema["AuditOutcome"], Condition> = {
  done: "healthy",
  begun: "idle",
  previewed: "idle",
  refused: "degraded",
  failed: "failing",
  unknown: "idle",
};

export function Audit(): VNode {
  const outcome = useChoice("outcome", OUTCOMES);
  const tail = Number.parseInt(useChoice("tail", TAILS), 10);
  const isFiltered = outcome !== "all";
  const live = useWatch(
    "/skein/v1/audit",
    { tail, filters: isFiltered && JSON.stringify({ outcome: [outcome] }) },
    { everySeconds: 3 },
  );
  const search = useParam("search").toLowerCase();
  const matches = ({ User, From, Node, Action, Target, Details }: Schema["AuditRecord"]): boolean =>
    [User, From, Node, Action, Target, Details].join(" ").toLowerCase().includes(search);
  return (
    <Page title="Audit log" about="Changes and rejected requests across the cluster, and who made them.">
      <div class="tools">
        <Search label="Search these records" />
        <Choices name="outcome" label="Outcome" choices={OUTCOMES} />
        <Choices name="tail" label="Number of records" choices={TAILS} />
      </div>
      <Loaded live={live}>
        {({ Records = [], Warnings: warnings = [], Notes = [] }) => {
          const rows = Records.filter(matches).reverse();
          return (
            <>
              <Warnings texts={[...warnings, ...Notes]} />
              <div class="card">
                {rows.length === 0 ? (
                  <Empty>No matching records. Load more records, or change the search.</Empty>
                ) : (
                  <Rows records={rows} />
                )}
                <div class="pages">
                  <span>{count(rows.length, "record")}</span>
                  <code>
                    {command("audit", "--tail", tail, ...(isFiltered ? ["--filter", `outcome=${outcome}`] : []))}
                  </code>
                </div>
              </div>
            </>
          );
        }}
      </Loaded>
    </Page>
  );
}

/** A record names the user, and then the token and its person if there were any. */
function Actor({ text }: { text: string }): VNode {
  const [login = "", person] = text.split(" person=");
  const [user, token] = login.replace(/^user=/, "").split(" token=");
  return (
    <>
      {person ? `${user} (${person})` : user}
      {token && <small class="wide">token {token.slice(0, 12)}</small>}
    </>
  );
}

function Rows({ records }: { records: Schema["AuditRecord"][] }): VNode {
  return (
    <Table
      rows={records}
      keyOf={(_, index) => index}
      columns={[
        {
          title: "Time",
          style: "faint",
          cell: ({ Time = "" }) => (
            <time dateTime={Time}>
              <span class="wide">{date(Date.parse(Time))} </span>
              {clock(Date.parse(Time))}
            </time>
          ),
        },
        { title: "User", cell: ({ User = "" }) => <Actor text={User} /> },
        {
          title: "Action",
          cell: ({ Action, Target, ID, Details }) => (
            <Named name={`${Action} ${Target ?? ID ?? ""}`} below={Details?.join(" ")} />
          ),
        },
        {
          title: "Outcome",
          cell: ({ Outcome = "unknown", Reason }) => (
            <>
              <Status condition={CONDITIONS[Outcome]} text={Outcome} />
              {Reason && <small>{Reason}</small>}
            </>
          ),
        },
        { title: "Node", style: "wide faint", cell: ({ Node }) => Node },
        { title: "From", style: "wide faint short", cell: ({ From }) => From },
      ]}
    />
  );
}
