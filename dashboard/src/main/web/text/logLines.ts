// Turns a log stream with timestamps, details and names into lines.
import { ERROR, frameReader, NOTICE, STDERR } from "./frames";

export interface LogLine {
  time: number;
  task: string;
  isStderr: boolean;
  text: string;
}

/** The parameters of the streams that `logReader` reads. */
export const LOG_FORMAT = { stdout: true, stderr: true, timestamps: true, details: true, names: true, notices: true };

export const LINE_CHARS_MAX = 4000;

// biome-ignore lint/suspicious/noControlCharactersInRegex: It finds a terminal's colour codes.
const COLOURS = /\x1b\[[0-9;]*m/g;
/** Control characters but the tab, and those that change the direction of text. */
const INVISIBLE = /(?!\t)[\p{Cc}\u202a-\u202e\u2066-\u2069]/gu;

export function readable(text: string): string {
  return text
    .replace(COLOURS, "")
    .replace(/\r$/, "")
    .replace(INVISIBLE, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

export function logReader(
  on: { line(line: LogLine): void; notice(text: string): void },
  charsMax = LINE_CHARS_MAX,
): (bytes: Uint8Array) => void {
  const decoder = new TextDecoder();
  // A long line comes in several frames, of which only the first has a prefix.
  let begun: LogLine | undefined;
  let length = 0;
  return frameReader((stream, payload) => {
    if (stream === ERROR || stream === NOTICE) return on.notice(new TextDecoder().decode(payload).trim());
    let text = decoder.decode(payload, { stream: true });
    if (begun === undefined) {
      const [prefix = "", time = "", details = ""] = /^(\S+) (\S+) /.exec(text) ?? [];
      const task = new URLSearchParams(details.replaceAll(",", "&")).get("com.docker.swarm.task.name") ?? "";
      begun = { time: Date.parse(time), task, isStderr: stream === STDERR, text: "" };
      text = text.slice(prefix.length);
      length = 0;
    }
    const ends = text.endsWith("\n");
    length += text.length - Number(ends);
    begun.text = (begun.text + (ends ? text.slice(0, -1) : text)).slice(0, charsMax);
    if (!ends) return;
    const cut = length > charsMax ? ` … (${length - charsMax} more characters)` : "";
    on.line({ ...begun, text: readable(begun.text) + cut });
    begun = undefined;
  });
}
