// The tab's one WebSocket, which carries all calls, watches and streams. `Tab` in docker-api is its other end.
import { forgetKey, renew, storedKey } from "./session";
import type { Schema } from "./types";

export type Link =
  | { state: "connecting" }
  | { state: "out"; reason: string }
  | { state: "open"; caller: Schema["Principal"]; node: string; isLeaderless: boolean }
  | { state: "lost"; caller?: Schema["Principal"]; since: number; reason: string };

export interface Request {
  Method: string;
  Path: string;
  Body?: unknown;
  Watch?: boolean;
  EverySeconds?: number;
  /** The ids of the only losses that a change may cause. */
  AcceptLosses?: string;
}

export interface Message {
  Status?: number;
  Body?: unknown;
  Changed?: Record<string, unknown>;
  Data?: string;
  End?: boolean;
}

export interface Channel {
  send(data: string): void;
  cancel(): void;
}

interface Welcome {
  Principal: Schema["Principal"];
  Node: string;
  Leaderless?: boolean;
}

/** The status of a call whose connection was lost. No server sends it. */
export const LOST = 0;

const SESSION_ENDED = 4401;
/** The session is from a time without a leader, and must be traded for one that the cluster stores. */
const RENEW = 4426;
const TOO_MANY = 4429;
/** The server sends something every 2 s. */
const SILENCE_MS = 5000;
const RETRY_MIN_MS = 250;
const RETRY_MAX_MS = 3000;
const REFUSED_RETRY_MS = 15_000;
/** Only one manager knows a session from a time without a leader, and the address may lead to others too. */
const LEADERLESS_TRIES = 10;

const open = new Map<number, { request: Request; receive(message: Message): void }>();
const listeners = new Set<() => void>();
let link: Link = { state: "connecting" };
let socket: WebSocket | undefined;
let lastId = 0;
let retryMs = RETRY_MIN_MS;
let triesLeft = 0;
let timer: ReturnType<typeof setTimeout> | undefined;

export const currentLink = (): Link => link;

export function onLinkChange(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

function setLink(next: Link): void {
  link = next;
  for (const listener of listeners) listener();
}

/** Connects with the stored key. Without one, the tab is logged out for the given reason. */
export function connect(reason = ""): void {
  hangUp();
  const key = storedKey();
  if (key === null) {
    setLink({ state: "out", reason });
    return;
  }
  const url = new URL("skein/v1/live", location.href);
  url.protocol = url.protocol.replace("http", "ws");
  socket = new WebSocket(url);
  socket.onopen = () => socket?.send(JSON.stringify({ Key: key }));
  socket.onmessage = (event: MessageEvent<string>) => {
    awaitSign();
    receive(JSON.parse(event.data));
  };
  socket.onclose = (event) => {
    if (event.code === RENEW) {
      hangUp();
      return renew(key).then(
        () => connect(),
        (failure: Error) => lose(failure.message),
      );
    }
    if (event.code !== SESSION_ENDED) return lose(event.reason, event.code === TOO_MANY);
    if (triesLeft-- > 0) return lose(event.reason);
    forgetKey(key);
    connect(event.reason);
  };
  awaitSign();
}

function awaitSign(): void {
  clearTimeout(timer);
  timer = setTimeout(() => lose("the manager is not responding"), SILENCE_MS);
}

function receive(message: Welcome | (Message & { ID?: number })): void {
  if ("Principal" in message) {
    retryMs = RETRY_MIN_MS;
    triesLeft = message.Leaderless ? LEADERLESS_TRIES : 0;
    for (const [ID, { request }] of open) socket?.send(JSON.stringify({ ID, ...request }));
    setLink({
      state: "open",
      caller: message.Principal,
      node: message.Node,
      isLeaderless: Boolean(message.Leaderless),
    });
  } else if (message.ID !== undefined) {
    const receiver = open.get(message.ID);
    if (message.End) open.delete(message.ID);
    receiver?.receive(message);
  }
}

function lose(reason: string, isRefused = false): void {
  hangUp();
  timer = setTimeout(connect, isRefused ? REFUSED_RETRY_MS : retryMs);
  retryMs = Math.min(2 * retryMs, RETRY_MAX_MS);
  if (link.state === "lost") setLink({ ...link, reason });
  else setLink({ state: "lost", caller: link.state === "open" ? link.caller : undefined, since: Date.now(), reason });
}

/** Watches go on with the next connection. Nothing else is repeated, because it may have taken effect. */
function hangUp(): void {
  clearTimeout(timer);
  if (socket) {
    socket.onopen = socket.onmessage = socket.onclose = null;
    socket.close();
    socket = undefined;
  }
  for (const [id, { request }] of open) {
    if (!isWatch(request)) fail(id, "the connection was lost, so the outcome is unknown");
  }
}

function fail(id: number, message: string): void {
  const receiver = open.get(id);
  open.delete(id);
  receiver?.receive({ Status: LOST, Body: { message }, End: true });
}

const isWatch = (request: Request): boolean => Boolean(request.Watch || request.EverySeconds);

export function begin(request: Request, receive: (message: Message) => void): Channel {
  const ID = ++lastId;
  const send = (fields: object): boolean => {
    const ready = link.state === "open" && socket?.readyState === WebSocket.OPEN && open.has(ID);
    if (ready) socket?.send(JSON.stringify({ ID, ...fields }));
    return ready;
  };
  open.set(ID, { request, receive });
  if (!send(request) && !isWatch(request)) queueMicrotask(() => fail(ID, "no manager is connected; try again shortly"));
  return {
    send: (Data) => send({ Data }),
    cancel() {
      send({ Cancel: true });
      open.delete(ID);
    },
  };
}
