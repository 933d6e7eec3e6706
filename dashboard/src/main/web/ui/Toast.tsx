import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Condition } from "../api/types";
import { Icon } from "./Icon";

const SHOWN_MS = 5000;
const WARNING_SHOWN_MS = 20_000;
let latest: { text: string; condition: Condition } | undefined;
let refresh: (() => void) | undefined;

/** Tells the outcome of an action for a few seconds, as soon as there is a screen. */
export function toast(text: string, condition: Condition = "healthy"): void {
  latest = { text, condition };
  refresh?.();
}

export function Toast(): VNode {
  const [, setTicks] = useState(0);
  refresh = () => setTicks((ticks) => ticks + 1);
  useEffect(() => {
    if (latest === undefined) return;
    const timer = setTimeout(
      () => {
        latest = undefined;
        refresh?.();
      },
      latest.condition === "healthy" ? SHOWN_MS : WARNING_SHOWN_MS,
    );
    return () => clearTimeout(timer);
  }, [latest]);
  return (
    <div class="toast" role="status">
      {latest && (
        <p>
          <Icon name={latest.condition} />
          {latest.text}
        </p>
      )}
    </div>
  );
}
