import type { VNode } from "preact";
import { useContext } from "preact/hooks";
import { Caller, useWatch } from "../api/hooks";
import { href } from "../router";
import { Commits } from "../ui/Commit";
import { Command, Page } from "../ui/Page";
import { Age, Counts, cpuOf, memoryOf, Status } from "../ui/Status";
import { Listing, Named, useListQuery } from "../ui/Table";
import { Paste } from "./Paste";

export function Stacks(): VNode {
  const live = useWatch("/skein/v1/views/stacks", useListQuery());
  const role = useContext(Caller)?.Role;
  const deploys = role === "admin" || role === "deployer";
  return (
    <Page title="Stacks" actions={deploys && <Paste />}>
      <Listing
        noun="stacks"
        live={live}
        keyOf={(row) => row.Name}
        empty={
          <>
            There are no stacks. Paste a Compose file, or deploy a project from its directory.
            <Command text="skein stack deploy" />
          </>
        }
        columns={[
          {
            title: "Name",
            sort: "name",
            cell: (row) => (
              <>
                <Named
                  name={row.Name}
                  link={href(["stacks", row.Name])}
                  below={row.CopyOf && `Copy of ${row.CopyOf}`}
                />
                {row.Commits.length > 0 && (
                  <small class="brief">
                    <Commits commits={row.Commits} />
                  </small>
                )}
              </>
            ),
          },
          { title: "Condition", sort: "condition", cell: (row) => <Status condition={row.Condition} /> },
          { title: "Services", style: "wide", cell: (row) => <Counts tally={row.Services} /> },
          { title: "Tasks", style: "number", cell: (row) => `${row.RunningTasks}/${row.WantedTasks}` },
          { title: "CPU", sort: "cpu", style: "number wide", cell: (row) => cpuOf(row.Load) },
          { title: "Memory", sort: "memory", style: "number wide", cell: (row) => memoryOf(row.Load) },
          { title: "Revision", style: "number wide", cell: (row) => row.Revision || "–" },
          { title: "Updated", sort: "updated", style: "number wide", cell: (row) => <Age time={row.UpdatedAt} /> },
          { title: "Expires", style: "number wide", cell: (row) => <Age time={row.ExpiresAt} /> },
        ]}
      />
    </Page>
  );
}
