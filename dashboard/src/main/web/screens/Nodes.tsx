import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useRights, useWatch } from "../api/hooks";
import { href } from "../router";
import { capital, command } from "../text/format";
import { Action, Field, Form } from "../ui/Action";
import { Command, Loaded, Page } from "../ui/Page";
import { Counts, Meter, Status } from "../ui/Status";
import { Listing, Named, useListQuery } from "../ui/Table";

export function Nodes(): VNode {
  const live = useWatch("/skein/v1/views/nodes", useListQuery());
  const { isAdmin } = useRights();
  return (
    <Page
      title="Nodes"
      actions={
        <Action label="Add a node" kind="primary" isOffered={isAdmin && live.data !== undefined}>
          <Joining address={live.data?.JoinAddress ?? ""} />
        </Action>
      }
    >
      <Listing
        noun="nodes"
        live={live}
        keyOf={(row) => row.ID}
        empty="No nodes are visible to your role."
        columns={[
          {
            title: "Name",
            sort: "name",
            cell: (row) => <Named name={row.Name} link={href(["nodes", row.ID])} below={row.Address} />,
          },
          { title: "State", sort: "condition", cell: (row) => <Status condition={row.Condition} text={row.State} /> },
          { title: "Role", style: "short", cell: (row) => capital(row.Role) },
          { title: "Tasks", cell: (row) => <Counts tally={row.Tasks} /> },
          { title: "CPU", sort: "cpu", style: "wide", cell: (row) => <Meter node={row} of="NanoCPUs" /> },
          { title: "Memory", sort: "memory", style: "wide", cell: (row) => <Meter node={row} of="MemoryBytes" /> },
          { title: "Version", style: "wide faint", cell: (row) => row.Version },
        ]}
      />
    </Page>
  );
}

/** A join token is a secret, so the page fetches it only when asked. */
function Joining({ address }: { address: string }): VNode {
  const [role, setRole] = useState("worker");
  const [isShown, setShown] = useState(false);
  const live = useWatch("/swarm", {}, { everySeconds: 3600, when: isShown });
  return (
    <Form title="Add a node" command={command("swarm", "join-token", role)}>
      <p>
        Install Skein on the new machine, start its daemon, and run the join command there. Anyone who has the command
        can join the cluster.
      </p>
      <Field label="Role" value={role} onChange={setRole} options={["worker", "manager"]} />
      {isShown ? (
        <Loaded live={live}>
          {({ JoinTokens }) => (
            <Command
              label="the join command"
              text={command(
                "swarm",
                "join",
                "--token",
                role === "worker" ? JoinTokens?.Worker : JoinTokens?.Manager,
                address,
              )}
            />
          )}
        </Loaded>
      ) : (
        <button type="button" onClick={() => setShown(true)}>
          Show the join command
        </button>
      )}
    </Form>
  );
}
