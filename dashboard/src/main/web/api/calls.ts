// Single calls and streams, typed by their paths.
import { begin, type Channel, type Message } from "./connection";
import type { Answer, Body, Method, Params, PathOf, Schema } from "./types";

export class Failure extends Error {
  readonly status: number;
  /** What the change would take away or expose, if it was refused for that. */
  readonly losses: Schema["Loss"][];

  constructor(answer: Message) {
    const body = answer.Body as Partial<Schema["ApiError"]> | undefined;
    super(body?.message ?? `the manager responded with status ${answer.Status}`);
    this.status = answer.Status ?? 0;
    this.losses = body?.review?.Losses ?? [];
  }
}

export const isFailure = ({ Status }: Message): boolean => Status !== undefined && (Status < 100 || Status >= 400);

/** Fills the path's parameters in. The others become the query, unless they are empty. */
export function urlOf(path: string, params: object): string {
  const query = new URLSearchParams();
  let filled = path;
  for (const [name, value] of Object.entries(params)) {
    if (path.includes(`{${name}}`)) filled = filled.replace(`{${name}}`, encodeURIComponent(value));
    else if (value !== undefined && value !== "" && value !== false) query.set(name, String(value));
  }
  return query.size === 0 ? filled : `${filled}?${query}`;
}

let accepted: string | undefined;

/** The leader refuses the changes that `work` asks for if they cause other losses than these. */
export async function accepting<T>(losses: Schema["Loss"][], work: () => Promise<T>): Promise<T> {
  accepted = ["none", ...losses.map(({ ID }) => ID)].join();
  try {
    return await work();
  } finally {
    accepted = undefined;
  }
}

export function call<M extends Method, P extends PathOf<M>>(
  method: M,
  path: P,
  params: Params<M, P>,
  body?: Body<M, P>,
): Promise<Answer<M, P>> {
  return new Promise((resolve, reject) => {
    const request = { Method: method.toUpperCase(), Path: urlOf(path, params), Body: body, AcceptLosses: accepted };
    begin(request, (answer) =>
      isFailure(answer) ? reject(new Failure(answer)) : resolve(answer.Body as Answer<M, P>),
    );
  });
}

export interface Stream {
  write(bytes: Uint8Array): void;
  cancel(): void;
}

export function stream<M extends Method, P extends PathOf<M>>(
  method: M,
  path: P,
  params: Params<M, P>,
  on: { begun?(): void; data(bytes: Uint8Array): void; end(failure?: Failure): void },
): Stream {
  const request = { Method: method.toUpperCase(), Path: urlOf(path, params), Body: method === "post" ? {} : undefined };
  const channel: Channel = begin(request, (message) => {
    if (message.Data !== undefined) on.data(Uint8Array.from(atob(message.Data), (char) => char.charCodeAt(0)));
    else if (message.End) on.end(isFailure(message) ? new Failure(message) : undefined);
    else on.begun?.();
  });
  const pieceBytes = 8192;
  return {
    write(bytes) {
      for (let at = 0; at < bytes.length; at += pieceBytes) {
        channel.send(btoa(String.fromCharCode(...bytes.subarray(at, at + pieceBytes))));
      }
    },
    cancel: channel.cancel,
  };
}
