// The layout of a screen, and its loading, empty and error states.
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Failure } from "../api/calls";
import { isPassing, type Live } from "../api/hooks";
import type { Condition } from "../api/types";
import { href, usePlace } from "../router";
import { capital, sentence } from "../text/format";
import { Icon } from "./Icon";
import { toast } from "./Toast";

interface PageProps {
  title: string;
  /** The section above an object's screen. */
  parent?: string;
  status?: ComponentChildren;
  about?: ComponentChildren;
  actions?: ComponentChildren;
  children: ComponentChildren;
}

export function Page({ title, parent, status, about, actions, children }: PageProps): VNode {
  useEffect(() => {
    document.title = `${title} · Skein`;
  }, [title]);
  return (
    <>
      <div class="heading">
        <div class="title">
          {parent && <a href={href([parent])}>{capital(parent)}</a>}
          <h1>{title}</h1>
          {status}
        </div>
        {actions && <div class="actions">{actions}</div>}
        {about && <p class="about">{about}</p>}
      </div>
      {children}
    </>
  );
}

export function Card(props: { title: string; aside?: ComponentChildren; children: ComponentChildren }): VNode {
  return (
    <section class="card">
      <div class="card-head">
        <h2>{props.title}</h2>
        {props.aside}
      </div>
      {props.children}
    </section>
  );
}

/** Shows the tab that the URL names, or the first. A tab that is not offered still opens by its URL. */
export function Tabs({
  tabs,
  hidden = [],
}: {
  tabs: Record<string, () => ComponentChildren>;
  hidden?: string[];
}): VNode {
  const { parts, query } = usePlace();
  const names = Object.keys(tabs);
  const chosen = names.find((name) => name === query.get("tab")) ?? names[0] ?? "";
  return (
    <>
      <nav class="tabs" aria-label="Tabs">
        {names
          .filter((name) => name === chosen || !hidden.includes(name))
          .map((name) => (
            <a
              key={name}
              href={href(parts, { tab: name === names[0] ? "" : name })}
              aria-current={name === chosen ? "page" : undefined}
            >
              {capital(name)}
            </a>
          ))}
      </nav>
      <div key={chosen} class="stacked">
        {tabs[chosen]?.()}
      </div>
    </>
  );
}

export function Notice(props: { condition: Condition; isSticky?: boolean; children: ComponentChildren }): VNode {
  return (
    <div class={`notice ${props.condition}${props.isSticky ? " sticky" : ""}`} role="alert">
      <Icon name={props.condition} />
      <div>{props.children}</div>
    </div>
  );
}

export const Empty = ({ children }: { children: ComponentChildren }): VNode => <div class="empty">{children}</div>;

const ADVICE: Record<number, string> = {
  403: "Ask an admin for access.",
  404: "It may have been removed, or you may not have permission to view it.",
};

/** Shows live data, or says why there is none. With `isPart`, the screen around it tells of stale data. */
export function Loaded<T>(props: { live: Live<T>; isPart?: boolean; children(data: T): ComponentChildren }): VNode {
  const { data, failure } = props.live;
  if (data !== undefined) {
    return (
      <>
        {failure && !props.isPart && (
          <Notice condition="degraded" isSticky>
            <strong>This data is stale.</strong> {sentence(failure.message)} Retrying automatically.
          </Notice>
        )}
        {props.children(data)}
      </>
    );
  }
  if (failure === undefined) {
    return (
      <div class="empty loading" role="status">
        Loading…
      </div>
    );
  }
  return <Refusal failure={failure} />;
}

export function Refusal({ failure }: { failure: Failure }): VNode {
  return (
    <Notice condition={isPassing(failure) ? "degraded" : "failing"}>
      {sentence(failure.message)} {isPassing(failure) ? "Retrying automatically." : ADVICE[failure.status]}
    </Notice>
  );
}

export function Command({ text, label = "the command" }: { text: string; label?: string }): VNode {
  // A tall dialog covers the toast, so the button confirms too.
  const [copied, setCopied] = useState<string>();
  const copy = (): void =>
    void navigator.clipboard.writeText(text).then(
      () => {
        setCopied(text);
        toast(`Copied ${label}.`);
      },
      () => toast("The browser blocked clipboard access. Copy the text manually.", "degraded"),
    );
  return (
    <div class="command">
      <code>{text}</code>
      <button type="button" class="plain" aria-label={`Copy ${label}`} title={`Copy ${label}`} onClick={copy}>
        <Icon name={copied === text ? "healthy" : "copy"} />
      </button>
    </div>
  );
}
