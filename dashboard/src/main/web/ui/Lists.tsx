// Rollouts, events, facts and differences, which several screens show.
import { type ComponentChildren, createContext, type VNode } from "preact";
import { useContext } from "preact/hooks";
import type { Schema } from "../api/types";
import { hrefOf } from "../router";
import { capital, number } from "../text/format";
import { prose, repeats, settingOf, shortDigests } from "../text/prose";
import { Icon } from "./Icon";
import { Card, Empty } from "./Page";
import { Age, Bar, Status } from "./Status";

/** The problems that the screen lists. */
export const Stated = createContext<Schema["Problem"][]>([]);

/** Returns a function that makes a message readable, or empty if the screen's problems tell its error. */
export function useUnstated(): (message?: string) => string {
  const causes = useContext(Stated).map(({ Cause = "" }) => Cause);
  return (message = "") => (repeats(message, causes) ? "" : prose(message));
}

export function Subject({ kind, name }: { kind: string; name: string }): VNode {
  const link = hrefOf(kind, name);
  return link ? <a href={link}>{name}</a> : <strong>{name}</strong>;
}

export function Progress({ rollout, isNamed }: { rollout: Schema["Rollout"]; isNamed?: boolean }): VNode {
  const { Kind, Name, State, Condition, Done, Total, Message, StartedAt } = rollout;
  const message = useUnstated()(Message);
  return (
    <div class="progress">
      <div>
        {isNamed && <Subject kind={Kind} name={Name} />}
        <Status condition={Condition} text={State} />
        <span class="faint">
          {number(Done)} of {number(Total)} tasks
          {StartedAt && (
            <>
              , started <Age time={StartedAt} />
            </>
          )}
        </span>
      </div>
      <Bar part={Total ? Done / Total : 1} condition={Condition} />
      {message && Condition !== "healthy" && <p class="faint">{capital(message)}</p>}
    </div>
  );
}

export function Events({ events, limit = 20 }: { events: Schema["EventRow"][]; limit?: number }): VNode {
  const unstated = useUnstated();
  return (
    <Card title="Recent events">
      {events.length === 0 && <Empty>No events since the last leader election.</Empty>}
      <ul class="rows events">
        {events.slice(0, limit).map(({ Time, Kind, Name, Text, Condition }) => (
          <li key={`${Time} ${Name} ${Text}`}>
            <Icon name={Condition || "idle"} label={Condition} />
            <div>
              <Subject kind={Kind} name={Name} /> {unstated(Text) || Text.split(": ")[0]}
            </div>
            <Age time={Time} />
          </li>
        ))}
      </ul>
    </Card>
  );
}

export function Facts(props: {
  title: string;
  facts: Schema["Fact"][];
  aside?: ComponentChildren;
  isVerbatim?: boolean;
}): VNode {
  return (
    <Card title={props.title} aside={props.aside}>
      {props.facts.length === 0 && <Empty>None.</Empty>}
      <dl class="facts">
        {props.facts.map(({ Name, Values }) => (
          <div key={Name}>
            <dt>{Name}</dt>
            {Values.map((value) => (
              <dd key={value}>
                {props.isVerbatim ? value : /^[\d:TZ-]+$/.test(value) ? prose(value) : shortDigests(value)}
              </dd>
            ))}
          </div>
        ))}
      </dl>
    </Card>
  );
}

export function Differences({ changes }: { changes: Schema["FieldChange"][] }): VNode {
  return (
    <ul class="differences">
      {changes.map(({ Path, Steps, Before, After }) => (
        <li key={Path}>
          <span title={Path}>{Steps?.length ? settingOf(Steps) : Path}</span>
          {Before !== undefined && <del>{shortDigests(Before)}</del>}
          {After !== undefined && <ins>{shortDigests(After)}</ins>}
        </li>
      ))}
    </ul>
  );
}

export function StackChanges({ changes }: { changes: Schema["StackChange"][] }): VNode {
  return (
    <ul class="changes">
      {changes.length === 0 && <li class="faint">No changes.</li>}
      {changes.map(({ Action = "update", Kind, Name, Fields = [], ReplacedCount }) => (
        <li key={`${Kind} ${Name}`}>
          {capital(Action)} {Kind} <strong>{Name}</strong>
          {ReplacedCount ? <span class="faint">, which replaces {number(ReplacedCount)} of its tasks</span> : null}
          {Fields.length > 0 && <Differences changes={Fields} />}
        </li>
      ))}
    </ul>
  );
}
