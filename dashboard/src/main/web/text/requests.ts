// Turns the stream of `/skein/v1/routes/logs` into what the screen shows.
import type { Schema } from "../api/types";
import { number } from "./format";

export const REQUESTS_MAX = 500;
const REMARKS_MAX = 10;

export interface RequestLog {
  /** In the order of their arrival. */
  requests: (Schema["LoggedRequest"] & { key: number })[];
  warnings: string[];
  notices: string[];
  /** Older requests match too. */
  isTruncated: boolean;
  error?: string;
}

export const emptyLog = (): RequestLog => ({ requests: [], warnings: [], notices: [], isTruncated: false });

/** Returns a function that takes the stream's bytes in pieces of any size, and adds their lines to `log`. */
export function requestReader(log: RequestLog): (bytes: Uint8Array) => void {
  const decoder = new TextDecoder();
  const withRemark = (texts: string[], text: string): string[] => [...new Set([...texts, text])].slice(-REMARKS_MAX);
  let rest = "";
  let key = 0;
  return (bytes) => {
    const lines = (rest + decoder.decode(bytes, { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    for (const text of lines.filter((line) => line.trim())) {
      const line: Schema["RouteLogLine"] = JSON.parse(text);
      if (line.Request) log.requests.push({ ...line.Request, key: ++key });
      if (line.Warning) log.warnings = withRemark(log.warnings, line.Warning);
      if (line.Notice) log.notices = withRemark(log.notices, line.Notice);
      if (line.Truncated) log.isTruncated = true;
      if (line.Error) log.error = line.Error;
    }
    if (log.requests.length > REQUESTS_MAX) {
      log.requests = log.requests.slice(-REQUESTS_MAX);
      log.isTruncated = true;
    }
  };
}

export const latency = (ms: number): string => (ms < 999.5 ? `${number(ms)} ms` : `${number(ms / 1000)} s`);

export const addressOf = ({ Host = "", Path = "" }: Schema["RouteSummary"]): string => Host + Path.replace(/\/$/, "");
