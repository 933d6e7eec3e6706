// The log of a service or a stack, with the tasks that are gone.
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Failure, stream } from "../api/calls";
import { LOST } from "../api/connection";
import { isPassing, useLink } from "../api/hooks";
import { clock, command, count, date, number } from "../text/format";
import { LOG_FORMAT, type LogLine, logReader } from "../text/logLines";
import { Warnings } from "../ui/Action";
import { Refusal } from "../ui/Page";
import { Choices, useChoice } from "../ui/Table";
import { Download, SearchForm, type Selection, useSelection } from "./LogSearch";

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
  isComplete?: boolean;
}

interface LogsProps {
  kind: "service" | "stack";
  name: string;
}

export function Logs({ kind, name }: LogsProps): VNode {
  const tail = Number.parseInt(useChoice("tail", TAILS), 10);
  const selection = useSelection(kind === "stack" ? { stack: name } : { sources: name });
  const { grep, since, until } = selection;
  const live = useLog(selection, tail);
  // While the user reads further up, the lines stand still.
  const [held, setHeld] = useState<Log["lines"]>();
  const lines = held ?? live.lines;
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (!held) box.current?.scrollTo(0, box.current.scrollHeight);
  });
  useEffect(() => setHeld(undefined), [grep, since, until, tail]);
  const onScroll = ({
    currentTarget: { scrollHeight, scrollTop, clientHeight },
  }: {
    currentTarget: HTMLElement;
  }): void => setHeld(scrollHeight - scrollTop - clientHeight > 40 ? lines : undefined);
  const words = [
    ...(grep ? ["-i", "--grep", grep] : []),
    ...(since ? ["--since", since] : []),
    ...(until ? ["--until", until] : ["--follow"]),
  ];
  const form = <SearchForm selection={selection} />;
  if (live.failure && !isRetried(live.failure)) {
    return (
      <>
        {form}
        <Refusal failure={live.failure} />
      </>
    );
  }
  return (
    <>
      {form}
      <div class="tools">
        <Choices name="tail" label="Lines of history per task" choices={TAILS} />
        <Download selection={selection} name={name} />
        {held && !until && (
          <button type="button" onClick={() => setHeld(undefined)}>
            Resume following
          </button>
        )}
      </div>
      <Warnings texts={live.notices} />
      <div class="card">
        {/* biome-ignore lint/a11y/noNoninteractiveTabindex: The keyboard must be able to scroll it. */}
        <div class="log" role="log" aria-label="Log" aria-live="off" tabIndex={0} ref={box} onScroll={onScroll}>
          {lines.length === 0 && (
            <p class="empty">
              {until && !live.isComplete
                ? "Searching…"
                : isNarrowed(selection)
                  ? "No matching lines."
                  : "No lines yet."}
              {!until && " New lines appear as they are written."}
            </p>
          )}
          {lines.slice(-SHOWN_MAX).map(({ id, time, task, isStderr, text }) => (
            <div key={id}>
              <time title={date(time)}>
                {date(time) !== date(Date.now()) && `${date(time)} `}
                {clock(time)}
              </time>
              <span class="task">{task.replace(/\.\w{20,}$/, "")}</span>
              <span class="stream">{isStderr && "err"}</span>
              <span>{marked(text, grep.toLowerCase())}</span>
            </div>
          ))}
        </div>
        <div class="pages">
          <span>
            {count(lines.length, "line")}
            {lines.length > SHOWN_MAX && `; the last ${number(SHOWN_MAX)} are shown`}
          </span>
          <code>{command(kind, "logs", "--all", ...words, "--tail", tail, name)}</code>
        </div>
      </div>
    </>
  );
}

const isRetried = (failure: Failure): boolean => failure.status === LOST || isPassing(failure);

const isNarrowed = ({ grep, since, until }: Selection): boolean => Boolean(grep || since || until);

/** Marks only the pattern's own text, because a browser may take for ever to match a regular expression. */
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

/** After an interruption, the stream begins anew and replaces the lines. */
function useLog(selection: Selection, tail: number): Log {
  const [log, setLog] = useState<Log>({ lines: [], notices: [] });
  const [attempt, setAttempt] = useState(0);
  const key = JSON.stringify([selection, tail]);
  useEffect(() => setLog({ lines: [], notices: [] }), [key]);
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
      if (failure === undefined && selection.until) {
        next.isComplete = true;
        paint();
      } else if (failure === undefined || isRetried(failure)) {
        retrier ??= setTimeout(() => setAttempt(attempt + 1), RETRY_MS);
      }
    };
    const flags = { tail, follow: !selection.until, ...LOG_FORMAT };
    const search = stream(
      "get",
      "/skein/v1/logs",
      { ...selection, ...flags },
      { data: logReader({ line, notice }), end },
    );
    return () => {
      clearTimeout(painter);
      clearTimeout(retrier);
      search.cancel();
    };
  }, [key, isConnected, attempt]);
  return log;
}
