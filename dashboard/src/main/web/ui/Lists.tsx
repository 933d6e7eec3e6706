// Problems, rollouts, events, facts and differences, which several screens show.
import type { ComponentChildren, VNode } from "preact";
import type { Schema } from "../api/types";
import { hrefOf } from "../router";
import { capital, number } from "../text/format";
import { Icon } from "./Icon";
import { Card, Empty } from "./Page";
import { Age, Bar, Status } from "./Status";

function Subject({ kind, name }: { kind: string; name: string }): VNode {
  const link = hrefOf(kind, name);
  return link ? <a href={link}>{name}</a> : <strong>{name}</strong>;
}

export function Problems({ problems }: { problems: Schema["Problem"][] }): VNode {
  return (
    <ul class="rows">
      {problems.map(({ Kind, Name, Condition, Text }) => (
        <li key={`${Kind} ${Name} ${Text}`}>
          <Icon name={Condition} label={Condition} />
          <div>
            <Subject kind={Kind} name={Name || "Cluster"} /> {Name && <span class="faint">{Kind}</span>}
            <p>{Text}</p>
          </div>
        </li>
      ))}
    </ul>
  );
}

export function Progress({ rollout, isNamed }: { rollout: Schema["Rollout"]; isNamed?: boolean }): VNode {
  const { Kind, Name, State, Condition, Done, Total, Message, StartedAt } = rollout;
  return (
    <div class="progress">
      <div>
        {isNamed && <Subject kind={Kind} name={Name} />}
        <Status condition={Condition} text={State} />
        <span class="faint">
          {number(Done)} of {number(Total)} tasks
          {StartedAt && (
            <>
              , began <Age time={StartedAt} />
            </>
          )}
        </span>
      </div>
      <Bar part={Total ? Done / Total : 1} condition={Condition} />
      {Message && Condition !== "healthy" && <p class="faint">{capital(Message)}</p>}
    </div>
  );
}

export function Events({ events, limit = 20 }: { events: Schema["EventRow"][]; limit?: number }): VNode {
  return (
    <Card title="Recent events">
      {events.length === 0 && <Empty>Nothing has happened since this leader was elected.</Empty>}
      <ul class="rows events">
        {events.slice(0, limit).map(({ Time, Kind, Name, Text, Condition }) => (
          <li key={`${Time} ${Name} ${Text}`}>
            <Icon name={Condition || "idle"} label={Condition} />
            <div>
              <Subject kind={Kind} name={Name} /> {Text}
            </div>
            <Age time={Time} />
          </li>
        ))}
      </ul>
    </Card>
  );
}

export function Facts(props: { title: string; facts: Schema["Fact"][]; aside?: ComponentChildren }): VNode {
  return (
    <Card title={props.title} aside={props.aside}>
      {props.facts.length === 0 && <Empty>There are none.</Empty>}
      <dl class="facts">
        {props.facts.map(({ Name, Values }) => (
          <div key={Name}>
            <dt>{Name}</dt>
            {Values.map((value) => (
              <dd key={value}>{value}</dd>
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
      {changes.map(({ Path, Before, After }) => (
        <li key={Path}>
          <span>{Path}</span>
          {Before !== undefined && <del>{Before}</del>}
          {After !== undefined && <ins>{After}</ins>}
        </li>
      ))}
    </ul>
  );
}

export function StackChanges({ changes }: { changes: Schema["StackChange"][] }): VNode {
  return (
    <ul class="changes">
      {changes.length === 0 && <li class="faint">No object differs.</li>}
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
