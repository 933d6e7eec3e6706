import { Fragment, type VNode } from "preact";
import { useRights, useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { href } from "../router";
import { number } from "../text/format";
import { Action } from "../ui/Action";
import { Command, Page, Tabs } from "../ui/Page";
import { Age } from "../ui/Status";
import { Listing, Named, useListQuery } from "../ui/Table";
import { SecretEdit } from "./Edits";

const EXAMPLES = {
  networks: "skein network create backend",
  volumes: "skein service update --mount-add source=data,target=/data web",
  configs: "skein config create nginx.conf ./nginx.conf",
  secrets: "skein secret create password ./password.txt",
};

export function Resources(): VNode {
  const tabs = Object.entries(EXAMPLES).map(([kind, example]) => [kind, () => <List kind={kind} example={example} />]);
  return (
    <Page
      title="Resources"
      about="Networks, volumes, configs and secrets. The dashboard never loads the content of a secret or config."
    >
      <Tabs tabs={Object.fromEntries(tabs)} />
    </Page>
  );
}

function List({ kind, example }: { kind: string; example: string }): VNode {
  const { condition: _, ...query } = useListQuery();
  const live = useWatch("/skein/v1/views/resources/{kind}", { ...query, kind });
  const { manages } = useRights();
  const change = ({ Name, Stack }: Schema["ResourceRow"]): VNode => (
    <Action label="Change" subject={Name} isOffered={manages(Stack)}>
      <SecretEdit name={Name} />
    </Action>
  );
  return (
    <Listing
      noun={kind}
      live={live}
      keyOf={(row) => `${row.Name} ${row.Detail}`}
      empty={
        <>
          There are no {kind}. Declare one in a Compose file, or create one with the CLI.
          <Command text={example} />
        </>
      }
      columns={[
        {
          title: "Name",
          sort: "name",
          cell: (row) => <Named name={row.Name} tag={row.Generated ? "generated" : undefined} below={row.Detail} />,
        },
        {
          title: "Stack",
          style: "wide",
          cell: ({ Stack }) => (Stack ? <a href={href(["stacks", Stack])}>{Stack}</a> : "–"),
        },
        { title: "Used by", cell: (row) => <Users row={row} /> },
        { title: "Created", sort: "updated", style: "number wide", cell: (row) => <Age time={row.CreatedAt} /> },
        kind === "secrets" && { title: "Actions", style: "buttons", cell: change },
      ]}
    />
  );
}

function Users({ row: { UsedBy, UserCount } }: { row: Schema["ResourceRow"] }): VNode {
  return (
    <>
      {UserCount === 0 && <span class="faint">No service</span>}
      {UsedBy.map((name, index) => (
        <Fragment key={name}>
          {index > 0 && ", "}
          <a href={href(["services", name])}>{name}</a>
        </Fragment>
      ))}
      {UserCount > UsedBy.length && ` and ${number(UserCount - UsedBy.length)} more`}
    </>
  );
}
