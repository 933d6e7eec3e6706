// Stops and starts a service or a stack. Like the command, the dialog repeats its request until all services are done.
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { call, Failure } from "../api/calls";
import { isPassing, useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { capital, command, count } from "../text/format";
import { Action, Form } from "../ui/Action";
import { toast } from "../ui/Toast";

type Verb = "stop" | "start";
type Step = Schema["StackServiceStatus"];

/** The pause grows, because the audit log records each request. */
const PAUSE_MS = 200;
const PAUSE_MS_MAX = 2000;
const PATIENCE_MINUTES = 10;
const SERVICES_MAX = 200;

interface Subject {
  noun: "service" | "stack";
  name: string;
  services: Schema["ServiceRow"][];
  isPart?: boolean;
}

export function StackStopStart({ stack }: { stack: string }): VNode {
  const { data } = useWatch("/skein/v1/views/services", { stack, sort: "name", limit: SERVICES_MAX });
  return <StopStart noun="stack" name={stack} services={data?.Rows ?? []} isPart={(data?.Total ?? 0) > SERVICES_MAX} />;
}

export function StopStart({ services, ...subject }: Subject): VNode {
  const stopped = services.filter((each) => each.Stopped && !each.Paused);
  const others = services.filter((each) => !each.Stopped);
  return (
    <>
      <Action label="Start" kind="primary" isOffered={stopped.length > 0}>
        <Steps verb="start" {...subject} services={stopped} />
      </Action>
      <Action label="Stop" isOffered={others.length > 0}>
        <Steps verb="stop" {...subject} services={others} />
      </Action>
    </>
  );
}

/** Starts a paused cron job of a copy. */
export function Resume({ job: { Name, Paused } }: { job: Schema["ServiceRow"] }): VNode {
  return (
    <Action label="Resume" subject={Name} isOffered={Paused}>
      <Form
        title={`Resume ${Name}?`}
        command={command("service", "start", Name)}
        run={() => call("post", "/skein/v1/services/{id}/start", { id: Name }, { Rerun: true })}
        done={`Resumed ${Name}.`}
      >
        <p>
          The job can then run on the copied data, and may send mail or call other systems. The next copy into this
          stack pauses it again.
        </p>
      </Form>
    </Action>
  );
}

const lineOf = ({ Name, State, Message }: Step): string =>
  `${Name}: ${Message || (State === "done" ? "started" : "waiting for tasks to become healthy")}`;

function Steps({ verb, noun, name, services, isPart }: Subject & { verb: Verb }): VNode {
  const [steps, setSteps] = useState<Step[]>();
  const isOpen = useRef(true);
  useEffect(
    () => () => {
      isOpen.current = false;
    },
    [],
  );
  const ask = (Rerun: boolean): Promise<Schema["StopStartResponse"]> =>
    noun === "stack"
      ? call("post", `/skein/v1/stacks/{name}/${verb}`, { name }, {})
      : call("post", `/skein/v1/services/{id}/${verb}`, { id: name }, { Rerun });
  const run = async (): Promise<{ Warnings: string[] }> => {
    const deadline = performance.now() + PATIENCE_MINUTES * 60_000;
    const warnings: string[] = [];
    let answer = await ask(true);
    for (let pause = PAUSE_MS; ; pause = Math.min(pause * 1.25, PAUSE_MS_MAX)) {
      const { Services = [], Warnings = [] } = answer;
      warnings.push(...Warnings);
      setSteps(Services);
      const failed = Services.find((each) => each.State === "failed");
      if (failed) throw new Error(lineOf(failed));
      const open = Services.filter((each) => each.State !== "done").map(lineOf);
      if (open.length === 0) return { Warnings: warnings };
      if (!isOpen.current || performance.now() > deadline) {
        const unfinished = `The ${verb} of ${name} is not finished: ${open.join("; ")}.`;
        if (!isOpen.current) toast(unfinished, "degraded");
        throw new Error(unfinished);
      }
      await new Promise((resolve) => setTimeout(resolve, pause));
      if (!isOpen.current) continue;
      answer = await ask(false).catch((failure) => {
        if (failure instanceof Failure && isPassing(failure)) return { Services };
        throw failure;
      });
    }
  };
  const change = (service: Schema["ServiceRow"]): string =>
    `${capital(verb)} ${service.Name}${verb === "stop" && service.RunningTasks > 0 ? `, which terminates ${count(service.RunningTasks, "running task")}` : ""}`;
  return (
    <Form
      title={`${capital(verb)} ${name}?`}
      command={command(noun, verb, name)}
      run={run}
      done={`${verb === "stop" ? "Stopped" : "Started"} ${name}.`}
    >
      <ul class="changes" aria-live="polite">
        {(steps?.map(lineOf) ?? services.map(change)).map((line) => (
          <li key={line}>{line}</li>
        ))}
        {!steps && isPart && <li class="faint">The stack has more services than this list shows.</li>}
      </ul>
      <p>
        {verb === "stop"
          ? "Settings, replica counts and volumes are kept. Container files outside volumes and bind mounts are lost."
          : "New tasks start with the saved settings and replica counts."}
        {noun === "stack" && " Services are processed in dependency order."}
      </p>
    </Form>
  );
}
