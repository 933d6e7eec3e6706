// All problems, and for admins the mutes and the channels that are told of the problems.
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../api/calls";
import { useRights, useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { command, count, number } from "../text/format";
import { Action, Field, Form } from "../ui/Action";
import { Stated } from "../ui/Lists";
import { Card, Empty, Loaded, Page } from "../ui/Page";
import { type Problem, Problems } from "../ui/Problems";
import { Age } from "../ui/Status";
import { Named, Table } from "../ui/Table";
import { Channels, NoChannelHint } from "./Channels";

const HOUR_NANOS = 3600e9;
const HOURS: Record<string, number> = { "1 hour": 1, "8 hours": 8, "1 day": 24, "7 days": 168, "1 year": 8760 };

export function Alerts(): VNode {
  const { isAdmin } = useRights();
  const live = useWatch("/skein/v1/problems", {});
  const mutes = useWatch("/skein/v1/alerts/mutes", {}, { when: isAdmin }).data?.Mutes ?? [];
  // A problem that a wider mute covers has no button: that mute ends in its own row.
  const beside = ({ ID = "", MutedUntil }: Problem): VNode => (
    <>
      <Action label="Mute" subject={ID} isOffered={!MutedUntil}>
        <Muting subject={ID} />
      </Action>
      <Action label="Unmute" subject={ID} isOffered={mutes.some(({ Subject }) => Subject === ID)}>
        <Unmuting subject={ID} />
      </Action>
    </>
  );
  return (
    <Page
      title="Alerts"
      about="Current problems in the cluster, and the channels that receive alerts."
      actions={
        <Action label="Mute all" isOffered={isAdmin}>
          <Muting subject="" />
        </Action>
      }
    >
      <NoChannelHint />
      <Loaded live={live}>
        {({ Problems: problems = [], Total = 0 }) => (
          <Card
            title="Problems"
            aside={
              <span class="faint">
                {Total > problems.length && `The ${number(problems.length)} most severe of ${number(Total)} · `}
                <code>skein alert ls</code>
              </span>
            }
          >
            {problems.length === 0 ? (
              <Empty>No problems detected.</Empty>
            ) : (
              <Problems problems={problems} beside={isAdmin ? beside : undefined} />
            )}
          </Card>
        )}
      </Loaded>
      {mutes.length > 0 && <Mutes mutes={mutes} />}
      <Stated.Provider value={live.data?.Problems ?? []}>{isAdmin && <Channels />}</Stated.Provider>
    </Page>
  );
}

function Mutes({ mutes }: { mutes: Schema["MuteSummary"][] }): VNode {
  return (
    <Card title="Mutes">
      <Table
        rows={mutes}
        keyOf={({ Subject = "" }) => Subject}
        columns={[
          { title: "Subject", cell: ({ Subject }) => <Named name={Subject || "All problems"} /> },
          { title: "Current matches", style: "wide", cell: ({ MatchCount = 0 }) => count(MatchCount, "problem") },
          { title: "Expires", style: "short", cell: ({ Until }) => <Age time={Until} /> },
          {
            title: "Actions",
            style: "buttons",
            cell: ({ Subject = "" }) => (
              <Action label="Unmute" subject={`the subject ${Subject || "all problems"}`}>
                <Unmuting subject={Subject} />
              </Action>
            ),
          },
        ]}
      />
    </Card>
  );
}

function Muting({ subject }: { subject: string }): VNode {
  const [span, setSpan] = useState("1 hour");
  const hours = HOURS[span] ?? 1;
  return (
    <Form
      title={`Mute ${subject || "all problems"}?`}
      command={command("alert", "mute", "--for", `${hours}h`, subject || undefined)}
      run={() => call("post", "/skein/v1/alerts/mute", {}, { Subject: subject, Duration: hours * HOUR_NANOS })}
      done={`Muted ${subject || "all problems"} for ${span}.`}
    >
      <p>A muted problem sends no alerts. It still appears in the dashboard and the CLI.</p>
      <Field label="Duration" value={span} onChange={setSpan} options={Object.keys(HOURS)} />
    </Form>
  );
}

function Unmuting({ subject }: { subject: string }): VNode {
  return (
    <Form
      title={`Unmute ${subject || "all problems"}?`}
      command={command("alert", "unmute", subject || undefined)}
      run={() => call("post", "/skein/v1/alerts/unmute", {}, { Subject: subject })}
      done={`Unmuted ${subject || "all problems"}.`}
    />
  );
}
