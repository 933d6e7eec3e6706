// The search that the nodes run on their logs, and the download of its result.
import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Stream, stream } from "../api/calls";
import { replaceQuery, useParam } from "../router";
import { bytes, count, date, localTime, sentence } from "../text/format";
import { LOG_FORMAT, type LogLine, logReader } from "../text/logLines";
import { toast } from "../ui/Toast";

const DOWNLOAD_BYTES_MAX = 64 << 20;

/** The parameters of `/skein/v1/logs` that select lines. The times are seconds since 1970. */
export interface Selection {
  sources?: string;
  stack?: string;
  grep: string;
  ignoreCase: boolean;
  since: string;
  until: string;
}

export function useSelection(of: { sources?: string; stack?: string }): Selection {
  const seconds = (text: string): string => (/^\d{1,11}$/.test(text) ? text : "");
  const [grep, since, until] = [useParam("search"), useParam("since"), useParam("until")];
  return { ...of, grep, ignoreCase: grep !== "", since: seconds(since), until: seconds(until) };
}

const fieldValue = (seconds: string): string => seconds && localTime(1000 * Number(seconds));

export function SearchForm({ selection: { grep, since, until } }: { selection: Selection }): VNode {
  const form = useRef<HTMLFormElement>(null);
  // The fields follow the URL, which a tab or the browser's Back button can change too.
  useLayoutEffect(() => form.current?.reset(), [grep, since, until]);
  const submit = (event: Event): void => {
    event.preventDefault();
    const fields = new FormData(event.currentTarget as HTMLFormElement);
    const seconds = (name: string): number => Date.parse(String(fields.get(name))) / 1000;
    replaceQuery({ search: String(fields.get("search")), since: seconds("since"), until: seconds("until") });
  };
  return (
    <form ref={form} class="tools log-search" onSubmit={submit}>
      <label class="field">
        Pattern
        <input
          type="search"
          name="search"
          defaultValue={grep}
          maxLength={1000}
          placeholder="error|panic"
          spellcheck={false}
        />
      </label>
      <label class="field">
        Since
        <input type="datetime-local" name="since" defaultValue={fieldValue(since)} />
      </label>
      <label class="field">
        Until
        <input type="datetime-local" name="until" defaultValue={fieldValue(until)} />
      </label>
      <button type="submit" class="primary">
        Search
      </button>
    </form>
  );
}

/** Saves all selected lines, also those that the screen leaves out or cuts. */
export function Download({ selection, name }: { selection: Selection; name: string }): VNode {
  const running = useRef<Stream>(undefined);
  const [isBusy, setBusy] = useState(false);
  useEffect(() => () => running.current?.cancel(), []);
  const stop = (): void => {
    running.current?.cancel();
    setBusy(false);
  };
  const begin = (): void => {
    const lines: LogLine[] = [];
    const notices = new Set<string>();
    const read = logReader(
      { line: (line) => lines.push(line), notice: (text) => notices.add(sentence(text)) },
      Infinity,
    );
    let size = 0;
    setBusy(true);
    running.current = stream(
      "get",
      "/skein/v1/logs",
      { ...selection, ...LOG_FORMAT },
      {
        data(piece) {
          size += piece.length;
          if (size <= DOWNLOAD_BYTES_MAX) return read(piece);
          stop();
          toast(`The result exceeds ${bytes(DOWNLOAD_BYTES_MAX)}. Narrow the search, or use the CLI.`, "degraded");
        },
        end(failure) {
          setBusy(false);
          if (failure) return toast(sentence(failure.message), "failing");
          save(lines, `${name}-${date(Date.now())}.log`);
          toast([`Saved ${count(lines.length, "line")}.`, ...notices].join(" "), notices.size ? "degraded" : "healthy");
        },
      },
    );
  };
  return (
    <button type="button" onClick={isBusy ? stop : begin}>
      {isBusy ? "Cancel download" : "Download"}
    </button>
  );
}

function save(lines: LogLine[], file: string): void {
  const texts = lines
    .sort((one, other) => one.time - other.time)
    .map(({ time, task, text }) => `${new Date(time).toISOString()} ${task} ${text}\n`);
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(texts, { type: "text/plain" }));
  link.download = file;
  link.click();
  // The browser may read the data only after its dialog has closed.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
