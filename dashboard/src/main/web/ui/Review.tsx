// An action in two steps: its fields, and then the difference that the managers work out for them.
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Failure } from "../api/calls";
import type { Live } from "../api/hooks";
import type { Schema } from "../api/types";
import { Form, type FormProps } from "./Action";
import { Loaded } from "./Page";

/** The IDs travel in a header. If there are more, the leader refuses with a summary that the user can accept. */
const LOSSES_MAX = 100;

interface ReviewProps<Preview> extends Omit<FormProps, "run" | "next" | "back" | "previewed"> {
  /** Asks what would change, and changes nothing. */
  preview(): Promise<Preview>;
  show(preview: Preview): ComponentChildren;
  /** Whether there is nothing to confirm. */
  isEmpty?(preview: Preview): boolean;
  /** The losses among the warnings that `show` displays. */
  losses?(preview: Preview): Schema["Loss"][] | undefined;
  /** Gets what was shown, so that the managers can refuse if that is outdated. */
  run(preview: Preview): ReturnType<NonNullable<FormProps["run"]>>;
}

/** The children are the fields. Without any, the dialog begins with the difference. */
export function Review<Preview>(props: ReviewProps<Preview>): VNode {
  const { preview, show, isEmpty, losses, run, children, ...form } = props;
  const [live, setLive] = useState<Live<Preview>>({});
  const step = useRef<HTMLDivElement>(null);
  const { data } = live;
  const isFirst = children !== undefined && data === undefined;
  const ask = async (): Promise<null> => {
    setLive({ data: await preview() });
    return null;
  };
  useEffect(() => {
    if (children === undefined) ask().catch((failure: Failure) => setLive({ failure }));
  }, []);
  // The button that had the focus goes with its step.
  useLayoutEffect(() => {
    (step.current?.querySelector<HTMLElement>(".field :is(input, select, textarea)") ?? step.current)?.focus();
  }, [isFirst]);
  const body = (
    <div ref={step} class="review" tabIndex={isFirst ? undefined : -1}>
      {isFirst ? children : <Loaded live={live}>{show}</Loaded>}
    </div>
  );
  if (isFirst) {
    return (
      <Form key="fields" title={form.title} next="Preview changes" run={ask}>
        {body}
      </Form>
    );
  }
  return (
    <Form
      key="difference"
      {...form}
      previewed={data === undefined ? [] : losses?.(data)?.slice(0, LOSSES_MAX)}
      run={data === undefined || isEmpty?.(data) ? undefined : () => run(data)}
      back={children === undefined ? undefined : () => setLive({})}
    >
      {body}
    </Form>
  );
}
