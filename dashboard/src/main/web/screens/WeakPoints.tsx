// A stack's single points of failure, with the lines of its Compose file that remove them.
import type { VNode } from "preact";
import { useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { command, count, sentence } from "../text/format";
import { Subject } from "../ui/Lists";
import { Card, Command, Empty, Loaded } from "../ui/Page";
import { Advice } from "../ui/Problems";

const UNFOLDED_MAX = 4;

export function WeakPoints({ stack }: { stack: string }): VNode {
  const live = useWatch("/skein/v1/stacks/{name}/weak-points", { name: stack }, { everySeconds: 5 });
  const hasLines = live.data?.some(({ Compose }) => Compose.length > 0);
  return (
    <Card
      title="Single points of failure"
      aside={hasLines && <small>With lines to add at the end of the Compose file</small>}
    >
      {live.failure && !live.data ? (
        <Empty>{sentence(live.failure.message)}</Empty>
      ) : (
        <Loaded live={live} isPart>
          {(points) => <Findings stack={stack} points={points} />}
        </Loaded>
      )}
    </Card>
  );
}

function Findings({ stack, points }: { stack: string; points: Schema["WeakPoint"][] }): VNode {
  const folded = points.slice(UNFOLDED_MAX);
  return (
    <ul class="rows problems weak-points">
      {points.length === 0 && <li>No single points of failure detected in this stack.</li>}
      {points.slice(0, UNFOLDED_MAX).map(entry)}
      {folded.length > 0 && (
        <li>
          <details>
            <summary>{count(folded.length, "more weak point")}</summary>
            <ul class="rows">{folded.map(entry)}</ul>
          </details>
        </li>
      )}
      <li>
        <Advice text={`To measure the impact of each failure, run "${command("chaos", "drill", stack)}".`} />
      </li>
    </ul>
  );
}

function entry({ Kind, Service, Text, Yaml, Advice: advice, Condition }: Schema["WeakPoint"]): VNode {
  return (
    <li key={Text}>
      <div>
        <div class="what">
          {Service ? <Subject kind="service" name={Service} /> : <strong>The cluster</strong>}
          <span class="tag">{Kind}</span>
        </div>
        <div>{Text}</div>
        {Condition && <Advice text={Condition} />}
        {Yaml && <Command text={Yaml} label="the lines for the Compose file" />}
        {advice && <Advice text={advice} />}
      </div>
    </li>
  );
}
