// The place in the page is the URL's fragment: #/services/web?tab=logs&search=error.
import { useEffect, useState } from "preact/hooks";

export interface Place {
  parts: string[];
  query: URLSearchParams;
}

type Changes = Record<string, string | number | undefined>;

export function placeOf(fragment: string): Place {
  const [, path = "", query = ""] = /^#?([^?]*)\??(.*)$/s.exec(fragment) ?? [];
  return { parts: path.split("/").filter(Boolean).map(decoded), query: new URLSearchParams(query) };
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

export function href(parts: string[], changes: Changes = {}, base = new URLSearchParams()): string {
  const query = new URLSearchParams(base);
  for (const [name, value] of Object.entries(changes)) {
    if (value) query.set(name, String(value));
    else query.delete(name);
  }
  return `#/${parts.map(encodeURIComponent).join("/")}${query.size ? `?${query}` : ""}`;
}

/** The present place with other parameters. An empty value or 0 removes one. */
export function here(changes: Changes): string {
  const { parts, query } = placeOf(location.hash);
  return href(parts, changes, query);
}

/** Changes parameters without an entry in the browser's history, as typing should. */
export function replaceQuery(changes: Changes): void {
  history.replaceState(null, "", here(changes));
  dispatchEvent(new HashChangeEvent("hashchange"));
}

export function usePlace(): Place {
  const [, setFragment] = useState(location.hash);
  useEffect(() => {
    const follow = (): void => setFragment(location.hash);
    follow();
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, []);
  return placeOf(location.hash);
}

export const useParam = (name: string): string => usePlace().query.get(name) ?? "";

/** The screen of an object that a problem, a rollout or an event names; undefined if it has none. */
export function hrefOf(kind: string, name: string): string | undefined {
  if (kind === "route" || kind === "volume") return href([`${kind}s`]);
  if (kind === "channel") return href(["alerts"]);
  return ["service", "stack", "node"].includes(kind) ? href([`${kind}s`, name]) : undefined;
}
