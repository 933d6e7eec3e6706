// The managers' sentences, as the page shows them.
import { clock, date } from "./format";

const DIGEST = /\b(sha256:[0-9a-f]{12})[0-9a-f]{52}\b/g;
const TIME = /\b\d{4}-\d\d-\d\d(?:T\d\d:\d\d(?::\d\d(?:\.\d+)?)?Z| \d\d:\d\d(?::\d\d)? UTC)\b/g;
const COMMAND = /"((?:sudo )?(?:skein|systemctl|journalctl) [^"]+)"/;

export const shortDigests = (text: string): string => text.replace(DIGEST, "$1");

/** Shortens digests, and gives times in the browser's time zone. */
export function prose(text: string): string {
  return shortDigests(text).replace(TIME, (written) => {
    const time = Date.parse(written.replace(" UTC", "Z").replace(" ", "T"));
    return Number.isNaN(time) ? written : `${date(time)} ${clock(time)}`;
  });
}

/** Cuts a repair into words and the quoted commands between them, which have the odd indexes and stay exact. */
export const repairParts = (repair: string): string[] =>
  repair.split(COMMAND).map((part, index) => (index % 2 ? part : prose(part)));

/** Whether one of the causes has the error with which a text ends. */
export function repeats(text: string, causes: string[]): boolean {
  const error = (text.split(": ").at(-1) ?? "").replace(/\.$/, "");
  return error !== "" && causes.some((cause) => cause.includes(error));
}

/** Spells out the path of a setting. A key, which is in brackets, is a user's text and stays as it is. */
export function settingOf(steps: string[]): string {
  const spelled = (step: string): string => step.replace(/(?<=[a-z])[A-Z](?=[a-z])/g, (c) => ` ${c.toLowerCase()}`);
  return steps
    .filter((step, index) => step !== "TaskTemplate" && (step !== "ContainerSpec" || steps[index + 1] === "Labels"))
    .map((step) => (step.startsWith("[") ? step.slice(1, -1) : spelled(step)))
    .join(" › ");
}
