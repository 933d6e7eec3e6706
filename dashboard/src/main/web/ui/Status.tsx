// Small marks for states, amounts and times.
import type { VNode } from "preact";
import { useNow } from "../api/hooks";
import type { Condition, Schema } from "../api/types";
import { bytes, capital, clock, cpu, date, duration, number } from "../text/format";
import { Icon } from "./Icon";

/** From the worst. */
export const CONDITIONS = ["failing", "degraded", "changing", "healthy", "idle"] as const;

export const tallied = (tally: Schema["Tally"] | undefined, condition: Condition): number =>
  tally?.[capital(condition) as Capitalize<Condition>] ?? 0;

export function Status({ condition, text }: { condition: Condition; text?: string }): VNode {
  return (
    <span class={`status ${condition}`}>
      <Icon name={condition} />
      {capital(text ?? condition)}
    </span>
  );
}

/** The number of objects in each condition that has any. */
export function Counts({ tally, withWords }: { tally?: Schema["Tally"]; withWords?: boolean }): VNode {
  const present = CONDITIONS.filter((condition) => tallied(tally, condition) > 0);
  return (
    <span class="counts">
      {present.length === 0 && <span class="faint">{withWords ? "None" : "–"}</span>}
      {present.map((condition) => (
        <span key={condition}>
          <Icon name={condition} label={withWords ? undefined : condition} />
          {number(tallied(tally, condition))} {withWords && condition}
        </span>
      ))}
    </span>
  );
}

/** Only decorates: the figure stands beside it. */
export function Bar({ part, condition }: { part: number; condition?: Condition }): VNode {
  return (
    <span class={`bar ${condition ?? ""}`}>
      <span style={{ width: `${Math.min(100, 100 * part)}%` }} />
    </span>
  );
}

/** A node's use of CPU or memory, as a part of what it has. */
export function Meter({
  node,
  of,
  label,
}: {
  node: Schema["NodeRow"];
  of: keyof Schema["Load"];
  label?: string;
}): VNode {
  const used = node.Load?.[of];
  const capacity = node.Capacity?.[of];
  const part = used === undefined || !capacity ? undefined : used / capacity;
  return (
    <span class="meter">
      {label && <span>{label}</span>}
      <Bar part={part ?? 0} condition={part !== undefined && part >= 0.9 ? "degraded" : undefined} />
      <span>{part === undefined ? "–" : `${Math.round(100 * part)}%`}</span>
    </span>
  );
}

export const cpuOf = (load?: Schema["Load"]): string => (load ? cpu(load.NanoCPUs / 1e9) : "–");
export const memoryOf = (load?: Schema["Load"]): string => (load ? bytes(load.MemoryBytes) : "–");

export function Age({ time }: { time?: string }): VNode {
  const now = useNow(5000);
  if (time === undefined) return <span class="faint">–</span>;
  const then = Date.parse(time);
  const text = then - now > 60_000 ? `in ${duration(then - now)}` : `${duration(now - then)} ago`;
  return (
    <time dateTime={time} title={`${date(then)} ${clock(then)}`}>
      {Math.abs(now - then) < 5000 ? "just now" : text}
    </time>
  );
}
