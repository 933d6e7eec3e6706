// The live log of one or several services.
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Failure, stream } from "../api/calls";
import { LOST } from "../api/connection";
import { isPassing, useLink } from "../api/hooks";
import { useParam } from "../router";
import { clock, command, count, date, number } from "../text/format";
import { type LogLine, logReader } from "../text/logLines";
import { Warnings } from "../ui/Action";
import { Refusal } from "../ui/Page";
import { Choices, Search, useChoice } from "../ui/Table";

export const STREAMS_MAX = 16;
const KEPT_MAX = 20_000;
const SHOWN_MAX = 1000;
const NOTICES_MAX = 3;
const PAINT_MS = 100;
const RETRY_MS = 2000;
const TAILS = ["200 lines", "2000 lines", "20000 lines"];

interface Log {
  lines: (LogLine & { id: number })[];
  notices: string[];
  failure?: Failure;
}

export function Logs({ services, words, name }: { services: string[]; words: string[]; name: string }): VNode {
  const tail = Number.parseInt(useChoice("tail", TAILS), 10);
  const live = useLog(services, tail);
  const search = useParam("search").toLowerCase();
  // While the user reads further up, the lines stand still.
  const [held, setHeld] = useState<Log["lines"]>();
  const lines = held ?? live.lines;
  const matches = search ? lines.filter(({ task, text }) => `${task} ${text}`.toLowerCase().includes(search)) : lines;
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (!held) box.current?.scrollTo(0, box.current.scrollHeight);
  });
  useEffect(() => setHeld(undefined), [search, tail]);
  const onScroll = ({
    currentTarget: { scrollHeight, scrollTop, clientHeight },
  }: {
    currentTarget: HTMLElement;
  }): void => setHeld(scrollHeight - scrollTop - clientHeight > 40 ? lines : undefined);
  if (live.failure && !isRetried(live.failure)) return <Refusal failure={live.failure} />;
  return (
    <>
      <div class="tools">
        <Search label="Search the log" />
        <Choices name="tail" label="Earlier lines of each task" choices={TAILS} />
        {held && (
          <button type="button" onClick={() => setHeld(undefined)}>
            Paused: follow again
          </button>
        )}
      </div>
      <Warnings texts={live.notices} />
      <div class="card">
        {/* biome-ignore lint/a11y/noNoninteractiveTabindex: The keyboard must be able to scroll it. */}
        <div class="log" role="log" aria-label="Log" aria-live="off" tabIndex={0} ref={box} onScroll={onScroll}>
          {matches.length === 0 && (
            <p class="empty">
              {lines.length > 0
                ? "No line matches. Load more lines, or change the search."
                : "No lines yet. New lines appear as they are written."}
            </p>
          )}
          {matches.slice(-SHOWN_MAX).map(({ id, time, task, isStderr, text }) => (
            <div key={id}>
              <time title={date(time)}>{clock(time)}</time>
              <span class="task">{task.replace(/\.\w{20,}$/, "")}</span>
              <span class="stream">{isStderr && "err"}</span>
              <span>{marked(text, search)}</span>
            </div>
          ))}
        </div>
        <div class="pages">
          <span>
            {search && `${number(matches.length)} of `}
            {count(lines.length, "line")}
            {matches.length > SHOWN_MAX && `; the last ${number(SHOWN_MAX)} are shown`}
          </span>
          <code>{command(...words, "--follow", "--tail", tail, name)}</code>
        </div>
      </div>
    </>
  );
}

const isRetried = (failure: Failure): boolean => failure.status === LOST || isPassing(failure);

function marked(text: string, search: string): ComponentChildren {
  const at = search ? text.toLowerCase().indexOf(search) : -1;
  if (at < 0) return text;
  return (
    <>
      {text.slice(0, at)}
      <mark>{text.slice(at, at + search.length)}</mark>
      {text.slice(at + search.length)}
    </>
  );
}

/** After an interruption, the streams begin anew and replace the lines. */
function useLog(services: string[], tail: number): Log {
  const [log, setLog] = useState<Log>({ lines: [], notices: [] });
  const [attempt, setAttempt] = useState(0);
  const isConnected = useLink().state === "open";
  useEffect(() => {
    if (!isConnected) return;
    const next: Log = { lines: [], notices: [] };
    let lastId = 0;
    let painter: ReturnType<typeof setTimeout> | undefined;
    let retrier: ReturnType<typeof setTimeout> | undefined;
    const trim = (): void => {
      next.lines = next.lines.sort((one, other) => one.time - other.time).slice(-KEPT_MAX);
    };
    const paint = (): void => {
      painter ??= setTimeout(() => {
        painter = undefined;
        trim();
        setLog({ ...next, lines: [...next.lines] });
      }, PAINT_MS);
    };
    const notice = (text: string): void => {
      next.notices = [...new Set([...next.notices, text])].slice(-NOTICES_MAX);
      paint();
    };
    const line = (made: LogLine): void => {
      next.lines.push({ ...made, id: ++lastId });
      // A tab in the background may paint only once a minute.
      if (next.lines.length > 2 * KEPT_MAX) trim();
      paint();
    };
    const end = (failure?: Failure): void => {
      if (failure) setLog((before) => ({ ...before, failure }));
      if (failure === undefined || isRetried(failure)) retrier ??= setTimeout(() => setAttempt(attempt + 1), RETRY_MS);
    };
    const flags = {
      follow: true,
      stdout: true,
      stderr: true,
      timestamps: true,
      details: true,
      names: true,
      notices: true,
    };
    const streams = services.map((id) =>
      stream("get", "/services/{id}/logs", { id, tail, ...flags }, { data: logReader({ line, notice }), end }),
    );
    return () => {
      clearTimeout(painter);
      clearTimeout(retrier);
      for (const each of streams) each.cancel();
    };
  }, [services.join(), tail, isConnected, attempt]);
  return log;
}
