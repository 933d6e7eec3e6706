import type { VNode } from "preact";
import { useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { href, useParam } from "../router";
import { bytes, capital, command, cpu, days, number, sentence } from "../text/format";
import { Warnings } from "../ui/Action";
import { Command, Loaded, Page, Tabs } from "../ui/Page";
import { type Column, FirstRows, Named, Search } from "../ui/Table";
import { Consolidation } from "./Consolidation";

export function Capacity(): VNode {
  const minHistory = useParam("history") || undefined;
  return (
    <Page title="Capacity" about="Resource usage of services and nodes, and how many nodes you need.">
      <Tabs
        tabs={{
          consolidation: () => <Consolidation minHistory={minHistory} />,
          services: () => <Report of="Services" minHistory={minHistory} />,
          nodes: () => <Report of="Nodes" minHistory={minHistory} />,
        }}
      />
    </Page>
  );
}

function Report({ of, minHistory }: { of: "Services" | "Nodes"; minHistory?: string }): VNode {
  const live = useWatch("/skein/v1/capacity", { minHistory }, { everySeconds: 60 });
  const search = useParam("search").toLowerCase();
  const matches = ({ Name }: { Name: string }): boolean => Name.toLowerCase().includes(search);
  return (
    <>
      <div class="tools">
        <Search label={`Search ${of.toLowerCase()}`} />
      </div>
      <Loaded live={live}>
        {(report) => (
          <>
            <Warnings texts={report.Warnings} />
            <div class="card">
              {of === "Services" ? (
                <FirstRows rows={report.Services.filter(matches)} keyOf={(row) => row.ID} columns={SERVICE} />
              ) : (
                <FirstRows rows={report.Nodes.filter(matches)} keyOf={(row) => row.ID} columns={NODE} />
              )}
            </div>
            <Command text={command("capacity")} />
          </>
        )}
      </Loaded>
    </>
  );
}

type Measured = Pick<Schema["NodeCapacity"], "Typical" | "Peak" | "Days">;

const rate = (value: number): string => `${bytes(value)}/s`;

const measure = (title: string, of: keyof Schema["Amounts"], text: (value: number) => string): Column<Measured> => ({
  title,
  style: text === rate ? "number wide" : "number",
  cell: ({ Typical, Peak }) =>
    Typical && Peak && Typical[of] >= 0 ? (
      <>
        {text(Typical[of])}
        <small>peak {text(Peak[of])}</small>
      </>
    ) : (
      "–"
    ),
});

const MEASURES: Column<Measured>[] = [
  measure("CPU", "CPUs", cpu),
  measure("Memory", "MemoryBytes", bytes),
  measure("Disk", "DiskBytes", rate),
  measure("Network", "NetworkBytes", rate),
  { title: "History", style: "number wide", cell: (row) => days(row.Days) },
];

function size(resources?: Schema["Resources"] | null): string {
  const { NanoCPUs = 0, MemoryBytes = 0 } = resources ?? {};
  return NanoCPUs || MemoryBytes ? `${number(NanoCPUs / 1e9)} CPUs, ${bytes(MemoryBytes)}` : "–";
}

const SERVICE: Column<Schema["ServiceCapacity"]>[] = [
  {
    title: "Service (per replica)",
    cell: (row) => <Named name={row.Name} link={href(["services", row.Name])} below={sentence(row.Remark)} />,
  },
  ...MEASURES,
  {
    title: "Bottleneck",
    style: "wide",
    cell: ({ Bottleneck }) => (Bottleneck === "cpu" ? "CPU" : capital(Bottleneck) || "–"),
  },
  { title: "Reserved", style: "short wide", cell: (row) => size(row.Reserved) },
  { title: "Recommended", style: "short", cell: (row) => size(row.Recommended) },
];

const NODE: Column<Schema["NodeCapacity"]>[] = [
  {
    title: "Node",
    cell: (row) => <Named name={row.Name} link={href(["nodes", row.ID])} below={sentence(row.Remark)} />,
  },
  { title: "Size", style: "short", cell: (row) => size(row.Size) },
  ...MEASURES,
  {
    title: "Equivalent VM size",
    cell: ({ AsMachine, FitsOn }) => (
      <>
        {size(AsMachine)}
        {AsMachine && <small>fits on {FitsOn.join(", ") || "no node"}</small>}
      </>
    ),
  },
];
