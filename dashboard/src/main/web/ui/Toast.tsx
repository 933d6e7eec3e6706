import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Icon } from "./Icon";

const SHOWN_MS = 5000;
let show: ((text: string) => void) | undefined;

/** Confirms an action for a few seconds. */
export const toast = (text: string): void => show?.(text);

export function Toast(): VNode {
  const [text, setText] = useState("");
  show = setText;
  useEffect(() => {
    if (text === "") return;
    const timer = setTimeout(() => setText(""), SHOWN_MS);
    return () => clearTimeout(timer);
  }, [text]);
  return (
    <div class="toast" role="status">
      {text && (
        <p>
          <Icon name="healthy" />
          {text}
        </p>
      )}
    </div>
  );
}
