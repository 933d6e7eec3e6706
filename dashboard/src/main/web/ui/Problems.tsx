// The leader's problems. A screen states each cause once: in this list, and not again in its tables and events.
import type { ComponentChildren, VNode } from "preact";
import type { Schema } from "../api/types";
import { clock, count, date } from "../text/format";
import { grouped } from "../text/problems";
import { prose, repairParts } from "../text/prose";
import { Icon } from "./Icon";
import { Subject } from "./Lists";
import { Card, Command } from "./Page";
import { Age } from "./Status";

export type Problem = Schema["Problem"];

interface ProblemsProps {
  problems: Problem[];
  /** Without a leader, the objects have no screens to link to. */
  isFrozen?: boolean;
  /** What stands below a cause, and what beside it. */
  below?(cause: Problem, index: number): ComponentChildren;
  beside?(problem: Problem): ComponentChildren;
}

export function WhatIsWrong({ aside, ...list }: ProblemsProps & { aside?: ComponentChildren }): VNode | null {
  return list.problems.length === 0 ? null : (
    <Card title="Problems" aside={aside}>
      <Problems {...list} />
    </Card>
  );
}

export function Problems({ problems, below, ...shared }: ProblemsProps): VNode {
  return (
    <ul class="rows problems">
      {grouped(problems).map(({ cause, consequences }, index) => (
        <Entry key={cause.ID || cause.Text} problem={cause} {...shared}>
          {cause.CausedBy && <p>Caused by the problem {cause.CausedBy}.</p>}
          {below?.(cause, index)}
          {consequences.length > 0 && (
            <details>
              <summary>
                {count(consequences.length, "resulting problem")}: {named(consequences)}
              </summary>
              <ul class="rows">
                {consequences.map((problem) => (
                  <Entry key={problem.ID} problem={problem} {...shared} />
                ))}
              </ul>
            </details>
          )}
        </Entry>
      ))}
    </ul>
  );
}

function named(problems: Problem[]): string {
  const names = [...new Set(problems.map(({ Kind, Name }) => `${Kind} ${Name}`))];
  return names.slice(0, 3).join(", ") + (names.length > 3 ? ", …" : "");
}

function Entry(
  props: Pick<ProblemsProps, "isFrozen" | "beside"> & { problem: Problem; children?: ComponentChildren },
): VNode {
  const { Kind = "", Name = "", Condition = "degraded", Cause = "", Repair, Since, MutedUntil } = props.problem;
  const mutedUntil = Date.parse(MutedUntil ?? "");
  return (
    <li>
      <Icon name={Condition} label={Condition} />
      <div>
        <div class="what">
          {props.isFrozen ? <strong>{Name}</strong> : <Subject kind={Kind} name={Name} />}
          <span class="faint">
            {Kind}
            {Since && (
              <>
                {" · started "}
                <Age time={Since} />
              </>
            )}
          </span>
          {MutedUntil && <span class="tag">{`muted until ${date(mutedUntil)} ${clock(mutedUntil).slice(0, 5)}`}</span>}
          {props.beside?.(props.problem)}
        </div>
        <div>{prose(Cause)}</div>
        {Repair && <Advice text={Repair} />}
        {props.children}
      </div>
    </li>
  );
}

export function Advice({ text }: { text: string }): VNode {
  return (
    <div class="repair">
      {repairParts(text).map((part, index) => (index % 2 ? <Command key={part} text={part} /> : part !== "." && part))}
    </div>
  );
}
