import type { VNode } from "preact";
import { useContext } from "preact/hooks";
import { useWatch } from "../api/hooks";
import { href } from "../router";
import { prose } from "../text/prose";
import { Stated } from "../ui/Lists";
import { Command, Page } from "../ui/Page";
import { Age, cpuOf, memoryOf, Status } from "../ui/Status";
import { Listing, Named, useListQuery } from "../ui/Table";
import { ImageUpdates } from "./ImageUpdates";

export function Services(): VNode {
  return (
    <Page title="Services">
      <ServiceList />
      <ImageUpdates />
    </Page>
  );
}

export function ServiceList({ stack }: { stack?: string }): VNode {
  const live = useWatch("/skein/v1/views/services", { ...useListQuery(), stack });
  const stated = useContext(Stated).map(({ Service }) => Service);
  return (
    <Listing
      noun="services"
      live={live}
      isPart={stack !== undefined}
      keyOf={(row) => row.ID}
      empty={
        <>
          There are no services. Deploy a Compose file, or create a single service.
          <Command text="skein service create --name web --publish 8080:80 nginx" />
        </>
      }
      columns={[
        {
          title: "Name",
          sort: "name",
          cell: (row) => (
            <Named
              name={row.Name}
              link={href(["services", row.Name])}
              tag={row.Machine ? `VM, ${row.Machine}` : row.Paused ? "paused" : row.Manual ? "manual job" : undefined}
              below={row.Image}
            />
          ),
        },
        {
          title: "Condition",
          sort: "condition",
          cell: (row) => (
            <>
              <Status condition={row.Condition} />
              {row.Summary && row.Condition !== "idle" && !stated.includes(row.Name) && (
                <small>{prose(row.Summary)}</small>
              )}
            </>
          ),
        },
        { title: "Tasks", style: "number", cell: (row) => `${row.RunningTasks}/${row.WantedTasks}` },
        { title: "CPU", sort: "cpu", style: "number wide", cell: (row) => cpuOf(row.Load) },
        { title: "Memory", sort: "memory", style: "number wide", cell: (row) => memoryOf(row.Load) },
        {
          title: "Addresses",
          style: "wide",
          cell: (row) => (row.Addresses.length === 0 ? "–" : row.Addresses.map((each) => <div key={each}>{each}</div>)),
        },
        { title: "Updated", sort: "updated", style: "number wide", cell: (row) => <Age time={row.UpdatedAt} /> },
      ]}
    />
  );
}
