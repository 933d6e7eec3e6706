// The states of the cluster, its nodes and its services over the last minutes.
import type { VNode } from "preact";
import { useNow } from "../api/hooks";
import type { Schema } from "../api/types";
import { clock } from "../text/format";
import { Icon } from "../ui/Icon";
import { Card, Empty } from "../ui/Page";
import { Choices, useChoice } from "../ui/Table";

type Moment = Schema["Moment"];

const WINDOWS: Record<string, number> = { "1 min": 60_000, "5 min": 300_000, "30 min": 1_800_000 };
const KINDS = ["cluster", "node", "service"];
const SENTENCES_MAX = 8;

const timeOf = (moment: Moment): number => Date.parse(moment.Time ?? "");

export function Timeline({ moments }: { moments: Moment[] }): VNode {
  const span = WINDOWS[useChoice("window", Object.keys(WINDOWS))] ?? 0;
  const now = useNow(250);
  const lanes = new Map<string, Moment[]>();
  for (const moment of moments) {
    const key = `${KINDS.indexOf(moment.Kind)} ${moment.Name}`;
    lanes.set(key, [...(lanes.get(key) ?? []), moment]);
  }
  return (
    <Card title="Timeline" aside={<Choices name="window" label="Time range" choices={Object.keys(WINDOWS)} />}>
      <div class="timeline">
        {[...lanes]
          .sort(([one], [other]) => one.localeCompare(other))
          .map(([key, lane]) => (
            <Lane key={key} moments={lane} from={now - span} to={now} />
          ))}
        <div class="axis">
          <span>{clock(now - span)}</span>
          <span>{clock(now - span / 2)}</span>
          <span>now</span>
        </div>
      </div>
    </Card>
  );
}

export function Happenings({ moments }: { moments: Moment[] }): VNode {
  const told = moments
    .filter(({ Text }) => Text !== "")
    .slice(-SENTENCES_MAX)
    .reverse();
  return (
    <Card title="Events">
      {told.length === 0 && <Empty>No events yet. Kill the leader to see an election.</Empty>}
      <ul class="rows events">
        {told.map((moment) => (
          <li key={`${moment.Time} ${moment.Text}`}>
            <Icon name={moment.Condition} label={moment.Condition} />
            <div>{moment.Text}</div>
            <time dateTime={moment.Time}>{clock(timeOf(moment))}</time>
          </li>
        ))}
      </ul>
    </Card>
  );
}

function Lane({ moments, from, to }: { moments: Moment[]; from: number; to: number }): VNode {
  const percent = (time: number): number => (100 * (Math.min(to, Math.max(from, time)) - from)) / (to - from);
  return (
    <>
      <span class="subject">{moments[0]?.Kind === "cluster" ? "Cluster" : moments[0]?.Name}</span>
      <div class="lane">
        {moments.map((moment, index) => {
          const next = moments[index + 1];
          const left = percent(timeOf(moment));
          const right = next ? percent(timeOf(next)) : 100;
          return (
            right > 0 && (
              <span
                key={moment.Time}
                class={moment.Condition}
                style={{ left: `${left}%`, width: `${right - left}%` }}
                title={moment.Text || moment.State}
              >
                <Icon name={moment.State === "leader" ? "leader" : moment.Condition} />
                {moment.State}
              </span>
            )
          );
        })}
      </div>
    </>
  );
}
