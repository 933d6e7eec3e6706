// The receivers of notifications. The managers never show a channel's address again.
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../api/calls";
import { useRights, useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { href } from "../router";
import { command, duration, sentence } from "../text/format";
import { Action, Field, Form } from "../ui/Action";
import { useUnstated } from "../ui/Lists";
import { Card, Empty, Loaded, Notice } from "../ui/Page";
import { Age, Status } from "../ui/Status";
import { Named, Table } from "../ui/Table";

const BY_ADDRESS = "detect from the URL";
const WEEKLY = "alerts, and outdated images once a week";
const ANNOUNCEMENTS = ["don't announce them", "announce each deployment and rollback"];
const FORMATS = ["slack", "discord", "telegram", "ntfy", "json", "heartbeat"] as const;

/** Tells an admin that no channel gets messages. A heartbeat gets none. */
export function NoChannelHint({ isLinked }: { isLinked?: boolean }): VNode | null {
  const { data } = useWatch("/skein/v1/alerts/channels", {}, { when: useRights().isAdmin });
  return data?.every(({ Spec }) => Spec?.Format === "heartbeat") ? (
    <Notice condition="idle">
      Alert notifications are not set up. {isLinked ? <a href={href(["alerts"])}>Add a channel</a> : "Add a channel"}{" "}
      for email, chat or push notifications.
    </Notice>
  ) : null;
}

export function Channels(): VNode {
  const live = useWatch("/skein/v1/alerts/channels", {});
  return (
    <Card
      title="Channels"
      aside={
        <Action label="Add a channel" kind="primary">
          <Adding />
        </Action>
      }
    >
      <Loaded live={live} isPart>
        {(channels) =>
          channels.length === 0 ? (
            <Empty>A channel receives an alert when a problem persists, and another when it is resolved.</Empty>
          ) : (
            <Table
              rows={channels}
              keyOf={({ ID = "" }) => ID}
              columns={[
                {
                  title: "Name",
                  cell: ({ Spec }) => (
                    <Named
                      name={Spec?.Name ?? ""}
                      tag={Spec?.Format}
                      below={`${Spec?.Receiver ?? ""}${Spec?.Deployments ? " · announces deployments" : ""}`}
                    />
                  ),
                },
                { title: "Last message", cell: ({ Status }) => <Delivery status={Status ?? {}} /> },
                {
                  title: "Alert delay",
                  style: "number wide",
                  cell: ({ Spec }) => (Spec?.Format === "heartbeat" ? "–" : duration((Spec?.After ?? 30e9) / 1e6)),
                },
                { title: "Actions", style: "buttons", cell: ({ Spec }) => <Buttons name={Spec?.Name ?? ""} /> },
              ]}
            />
          )
        }
      </Loaded>
    </Card>
  );
}

function Delivery({ status }: { status: Schema["AlertChannelStatus"] }): VNode {
  const error = useUnstated()(status.Error);
  if (!status.Error) return status.LastSentAt ? <Age time={status.LastSentAt} /> : <span class="faint">None yet</span>;
  return (
    <>
      <Status condition="failing" />
      {error && <small>{sentence(error)}</small>}
    </>
  );
}

function Buttons({ name }: { name: string }): VNode {
  const test = async () => {
    const { Results = [] } = await call("post", "/skein/v1/alerts/test", {}, { Channels: [name] });
    const error = Results[0]?.Error;
    if (error) throw new Error(error);
    return { show: <Notice condition="healthy">The test message was delivered.</Notice> };
  };
  return (
    <div class="actions">
      <Action label="Test" subject={name}>
        <Form title={`Test ${name}?`} command={command("alert", "test", name)} run={test}>
          <p>The leader sends a test message, and waits for the response.</p>
        </Form>
      </Action>
      <Action label="Remove" subject={name} kind="danger">
        <Form
          title={`Remove ${name}?`}
          command={command("alert", "channel", "rm", name)}
          run={() => call("delete", "/skein/v1/alerts/channels/{id}", { id: name })}
          done={`Removed ${name}.`}
        >
          <p>This deletes the channel and its undelivered messages.</p>
        </Form>
      </Action>
    </div>
  );
}

function Adding(): VNode {
  const [name, setName] = useState("");
  const [address, setAddress] = useState("");
  const [chosen, setChosen] = useState(BY_ADDRESS);
  const format = FORMATS.find((each) => each === chosen);
  const [content, setContent] = useState("alerts");
  const [announcements, setAnnouncements] = useState(ANNOUNCEMENTS[0] ?? "");
  const Deployments = announcements === ANNOUNCEMENTS[1];
  const body = { Name: name.trim(), URL: address, Format: format, OutdatedImages: content === WEEKLY, Deployments };
  const flags = [
    format && "--format",
    format,
    body.OutdatedImages ? "--outdated-images" : undefined,
    Deployments && "--deployments",
  ];
  const add = async () => {
    const added = await call("post", "/skein/v1/alerts/channels", {}, body);
    const ignored =
      "The leader runs a release that can't announce deployments. Add the channel again after the upgrade.";
    return { Warnings: Deployments && !added.Deployments ? [ignored] : [] };
  };
  return (
    <Form
      title="Add a channel"
      command={command("alert", "channel", "add", ...flags, body.Name || "NAME", "-")}
      run={add}
      done={`Added ${body.Name}. Send a test message to check delivery.`}
    >
      <Field label="Name" value={name} onChange={setName} />
      <Field
        label="URL"
        type="password"
        value={address}
        onChange={setAddress}
        hint="A webhook, an ntfy topic, or smtp://USER:PASSWORD@HOST:PORT?from=ADDRESS&to=ADDRESS. It is stored as a secret, and never shown again."
      />
      <Field label="Format" value={chosen} onChange={setChosen} options={[BY_ADDRESS, ...FORMATS]} />
      <Field label="Messages" value={content} onChange={setContent} options={["alerts", WEEKLY]} />
      <Field label="Deployments" value={announcements} onChange={setAnnouncements} options={ANNOUNCEMENTS} />
    </Form>
  );
}
