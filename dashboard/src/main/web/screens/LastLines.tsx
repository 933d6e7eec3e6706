// The end of the log of a service's latest failed task.
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { stream } from "../api/calls";
import { useWatch } from "../api/hooks";
import { href } from "../router";
import { clock } from "../text/format";
import { LOG_FORMAT, type LogLine, logReader } from "../text/logLines";
import type { Problem } from "../ui/Problems";

const LINES = 8;
/** Each needs one of the tab's watches. */
const PROBLEMS_MAX = 5;
const OF_TASKS = ["replicas-failing", "memory-kills", "update-failed", "job-failed"];

/** What stands below a problem of the list, if a task has caused it. */
export const lastLinesOf = ({ Type, Service }: Problem, index: number): VNode | null =>
  Service && index < PROBLEMS_MAX && OF_TASKS.includes(Type ?? "") ? <LastLines service={Service} /> : null;

function LastLines({ service }: { service: string }): VNode | null {
  const tasks = useWatch("/skein/v1/views/tasks", { service, all: true, sort: "updated" });
  const failed = tasks.data?.Rows.find(({ State }) => State === "failed");
  const [shown, setShown] = useState<{ task: string; lines: LogLine[] }>();
  useEffect(() => {
    if (!failed) return;
    const lines: LogLine[] = [];
    const data = logReader({ line: (line) => lines.push(line), notice: () => undefined });
    const end = (): void => setShown({ task: failed.Name, lines: lines.slice(-LINES) });
    return stream("get", "/tasks/{id}/logs", { id: failed.ID, tail: LINES, ...LOG_FORMAT }, { data, end }).cancel;
  }, [failed?.ID]);
  if (!shown?.lines.length) return null;
  return (
    <figure class="last-lines">
      <figcaption>
        Last log lines of {shown.task} · <a href={href(["services", service], { tab: "logs" })}>View all logs</a>
      </figcaption>
      <pre>{shown.lines.map(({ time, text }) => `${clock(time)}  ${text}`).join("\n")}</pre>
    </figure>
  );
}
