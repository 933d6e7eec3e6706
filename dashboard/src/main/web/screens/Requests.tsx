// The requests of a route, from the proxies of all nodes.
import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Failure, stream } from "../api/calls";
import { LOST } from "../api/connection";
import { isPassing, useLink, useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { here, href, replaceQuery, useParam } from "../router";
import { bytes, capital, clock, command, count, date, dateTime, localTime, sentence } from "../text/format";
import { readable } from "../text/logLines";
import { addressOf, emptyLog, latency, REQUESTS_MAX, type RequestLog, requestReader } from "../text/requests";
import { Warnings } from "../ui/Action";
import { Facts } from "../ui/Lists";
import { Empty, Notice, Page, Refusal } from "../ui/Page";
import { Status } from "../ui/Status";
import { Table } from "../ui/Table";
import { useSelection } from "./LogSearch";

const PAINT_MS = 250;
const RETRY_MS = 2000;
const TEXT_CHARS_MAX = 300;

type Request = Schema["LoggedRequest"];

/** The parameters that the URL and the API share. The times are seconds since 1970. */
type Filters = Record<"since" | "until" | "status" | "slower" | "id", string>;

type Search = RequestLog & { failure?: Failure; isComplete?: boolean };

export function Requests({ route }: { route: string }): VNode {
  const { since, until } = useSelection({});
  const filters = { since, until, status: useParam("status"), slower: useParam("slower"), id: useParam("id") };
  const follow = useParam("follow") !== "" && !until;
  const [log, repeat] = useRequests(route, filters, follow);
  const summary = useWatch("/skein/v1/routes", {}, { everySeconds: 10 }).data?.Routes?.find(
    (each) => addressOf(each) === route,
  );
  const flags = Object.entries(filters).flatMap(([name, value]) => (value ? [`--${name}`, value] : []));
  const requests = log.requests.toSorted(
    (a, b) => Date.parse(b.Time ?? "") - Date.parse(a.Time ?? "") || b.key - a.key,
  );
  const isRefused = log.failure !== undefined && !isRetried(log.failure);
  const isPartial = log.warnings.length > 0 || Boolean(log.error || log.failure);
  return (
    <Page
      title={route}
      parent="routes"
      about={
        <>
          Requests on all nodes, the newest first
          {summary?.ServiceID && (
            <>
              {" · served by "}
              <a href={href(["services", summary.ServiceName ?? ""])}>{summary.ServiceName}</a>
            </>
          )}
        </>
      }
      actions={
        !until && (
          <button type="button" onClick={() => replaceQuery({ follow: follow ? "" : "true" })}>
            {follow ? "Stop following" : "Follow"}
          </button>
        )
      }
    >
      <FilterForm filters={filters} repeat={repeat} />
      {log.failure && <Refusal failure={log.failure} />}
      {log.error && <Notice condition="failing">The search has stopped. {sentence(log.error)}</Notice>}
      <Warnings texts={log.warnings} />
      {log.notices.map((text) => (
        <Notice key={text} condition="idle">
          {sentence(text)}
        </Notice>
      ))}
      {!isRefused && (
        <div class="card requests">
          {requests.length > 0 ? (
            <RequestTable requests={requests} />
          ) : follow ? (
            <Empty>Matching requests appear here as they finish.</Empty>
          ) : log.isComplete ? (
            <Empty>{isPartial ? "No matching requests in the logs that were read." : "No matching requests."}</Empty>
          ) : (
            <div class="empty loading" role="status">
              Searching…
            </div>
          )}
          <div class="pages">
            <span>
              {log.isTruncated
                ? `The last ${count(requests.length, "request")}. Set Until or another filter to see older ones.`
                : count(requests.length, "request")}
            </span>
            <code>{command("route", "logs", ...flags, follow && "--follow", "--tail", REQUESTS_MAX, route)}</code>
          </div>
        </div>
      )}
      {filters.id && requests[0] && <Details request={requests[0]} />}
    </Page>
  );
}

function FilterForm({ filters, repeat }: { filters: Filters; repeat(): void }): VNode {
  const form = useRef<HTMLFormElement>(null);
  // The fields follow the URL, which a link or the browser's Back button can change too.
  useLayoutEffect(() => form.current?.reset(), Object.values(filters));
  const submit = (event: Event): void => {
    event.preventDefault();
    const fields = new FormData(event.currentTarget as HTMLFormElement);
    const text = (name: string): string => String(fields.get(name)).trim();
    const seconds = (name: string): number => Date.parse(text(name)) / 1000;
    const times = { since: seconds("since"), until: seconds("until") };
    replaceQuery({ ...times, status: text("status"), slower: text("slower"), id: text("id") });
    repeat();
  };
  const textField = (label: string, name: keyof Filters, placeholder?: string): VNode => (
    <label class={name === "id" ? "field" : "field narrow"}>
      {label}
      <input
        type="text"
        name={name}
        defaultValue={filters[name]}
        placeholder={placeholder}
        maxLength={256}
        autocapitalize="off"
        spellcheck={false}
      />
    </label>
  );
  const timeField = (label: string, name: "since" | "until"): VNode => (
    <label class="field">
      {label}
      <input
        type="datetime-local"
        step={1}
        name={name}
        defaultValue={filters[name] && localTime(1000 * Number(filters[name]))}
      />
    </label>
  );
  return (
    <form ref={form} class="tools log-search request-search" onSubmit={submit}>
      {textField("Request ID", "id")}
      {textField("Status", "status", "404,5xx")}
      {textField("Slower than", "slower", "500ms")}
      {timeField("Since", "since")}
      {timeField("Until", "until")}
      <button type="submit" class="primary">
        Search
      </button>
    </form>
  );
}

/** Clients choose these texts, so they may be long, or hold invisible characters. */
const shortened = (text = ""): string =>
  readable(text.slice(0, TEXT_CHARS_MAX)) + (text.length > TEXT_CHARS_MAX ? "…" : "");

function RequestTable({ requests }: { requests: RequestLog["requests"] }): VNode {
  const hasHosts = new Set(requests.map(({ Host }) => Host)).size > 1;
  return (
    <Table
      rows={requests}
      keyOf={({ key }) => key}
      columns={[
        { title: "Time", style: "short", cell: ({ Time = "" }) => <FinishTime time={Time} /> },
        { title: "Status", style: "short", cell: ({ Status = 0 }) => <StatusCode code={Status} /> },
        { title: "Duration", style: "number", cell: ({ DurationMs = 0 }) => latency(DurationMs) },
        {
          title: "Request",
          style: "target",
          cell: ({ Method, Host, Path, Cause, Detail }) => (
            <>
              <code>{shortened(`${Method} ${hasHosts ? Host : ""}${Path}`)}</code>
              {Cause && <small>{capital(shortened(Detail || Cause))}</small>}
            </>
          ),
        },
        { title: "Replica", style: "short", cell: ({ Replica }) => Replica || "–" },
        { title: "Commit", style: "short", cell: ({ Commit }) => (Commit ? <code>{Commit}</code> : "–") },
        {
          title: "Request ID",
          style: "id",
          cell: ({ RequestID: id }) => id && <a href={here({ id })}>{shortened(id)}</a>,
        },
      ]}
    />
  );
}

function FinishTime({ time }: { time: string }): VNode {
  const ms = Date.parse(time);
  return (
    <time dateTime={time} title={time}>
      {date(ms) === date(Date.now()) ? clock(ms) : dateTime(ms)}
    </time>
  );
}

function StatusCode({ code }: { code: number }): VNode {
  if (code === 0) return <Status condition="idle" text="aborted" />;
  return <Status condition={code >= 500 ? "failing" : code >= 400 ? "degraded" : "healthy"} text={String(code)} />;
}

function Details({ request }: { request: Request }): VNode {
  const { Scheme, Host, Path, Client, UserAgent, Bytes = 0, Node, Task, Route } = request;
  const facts = Object.entries({
    URL: `${Scheme}://${Host}${Path}`,
    Client,
    "User agent": UserAgent,
    "Response size": bytes(Bytes),
    Route,
    "Received by": Node,
    Task,
  }).flatMap(([Name, value]) => (value ? [{ Name, Values: [readable(value)] }] : []));
  return <Facts title="Details of the request" facts={facts} isVerbatim />;
}

const isRetried = (failure: Failure): boolean => failure.status === LOST || isPassing(failure);

/** Returns the result so far, and a function that searches again. An interrupted search begins anew. */
function useRequests(route: string, filters: Filters, follow: boolean): [Search, () => void] {
  const [shown, setShown] = useState<Search>(emptyLog);
  const [attempt, setAttempt] = useState(0);
  const repeat = (): void => setAttempt((before) => before + 1);
  const key = JSON.stringify([route, filters, follow]);
  useLayoutEffect(() => setShown(emptyLog()), [key]);
  const isConnected = useLink().state === "open";
  useEffect(() => {
    if (!isConnected) return;
    const log: Search = emptyLog();
    const read = requestReader(log);
    let painter: ReturnType<typeof setTimeout> | undefined;
    let retrier: ReturnType<typeof setTimeout> | undefined;
    const paint = (): void => {
      painter ??= setTimeout(() => {
        painter = undefined;
        setShown({ ...log, requests: [...log.requests] });
      }, PAINT_MS);
    };
    const search = stream(
      "get",
      "/skein/v1/routes/logs",
      { route, ...filters, tail: REQUESTS_MAX, follow },
      {
        begun: paint,
        data(piece) {
          read(piece);
          paint();
        },
        end(failure) {
          log.failure = failure;
          log.isComplete = true;
          paint();
          if (failure ? isRetried(failure) : follow) retrier = setTimeout(repeat, RETRY_MS);
        },
      },
    );
    return () => {
      clearTimeout(painter);
      clearTimeout(retrier);
      search.cancel();
    };
  }, [key, isConnected, attempt]);
  return [shown, repeat];
}
