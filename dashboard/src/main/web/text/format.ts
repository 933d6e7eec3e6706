// Numbers, times and commands as people read them.
const whole = new Intl.NumberFormat("en");
const short = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

export const number = (value: number): string => (value >= 100 ? whole.format(Math.round(value)) : short.format(value));

export const count = (value: number, noun: string): string => `${number(value)} ${noun}${value === 1 ? "" : "s"}`;

export function bytes(value: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let unit = 0;
  while (value / 1024 ** unit >= 1000 && unit < units.length - 1) unit++;
  return `${short.format(unit === 0 ? Math.round(value) : value / 1024 ** unit)} ${units[unit]}`;
}

/** As in `skein stats`, 100% is one CPU. Ten or more are counted. */
export const cpu = (cpus: number): string =>
  cpus < 10 ? `${number(Math.round(cpus * 1000) / 10)}%` : `${number(cpus)} CPUs`;

export function duration(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  return seconds < 2 * 86400 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86400)} days`;
}

export const days = (value: number): string => duration(Math.round(value * 86400) * 1000);

const two = (value: number): string => String(value).padStart(2, "0");

export function clock(ms: number): string {
  const time = new Date(ms);
  return [time.getHours(), time.getMinutes(), time.getSeconds()].map(two).join(":");
}

export function date(ms: number): string {
  const time = new Date(ms);
  return `${time.getFullYear()}-${two(time.getMonth() + 1)}-${two(time.getDate())}`;
}

export const dateTime = (ms: number): string => `${date(ms)} ${clock(ms)}`;

/** The value of a field for a date and a time. */
export const localTime = (ms: number): string => `${date(ms)}T${clock(ms)}`;

/** Makes a sentence of one of the daemon's messages. A first word that may be a name keeps its case. */
export function sentence(text: string): string {
  const begun = text.replace(
    /^(an?|the|this|no|none|not|only|there|too|invalid|permission|can't|leave|your?|it|service|stack|node) /,
    capital,
  );
  return /[.!?]$/.test(begun) || begun === "" ? begun : `${begun}.`;
}

export const capital = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

/** A command line that a POSIX shell splits into these words. Absent words are left out. */
export function command(...words: (string | number | false | undefined)[]): string {
  const quoted = (word: string): string =>
    /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
  return ["skein", ...words.filter((word) => word !== false && word !== undefined).map(String)].map(quoted).join(" ");
}

/** The token or the link's code in a pasted text, without the quotes, variable or URL around it. */
export const tokenIn = (text: string): string => /skein_[0-9a-z]{25}_[\w.-]+/.exec(text)?.[0] ?? text;
