// A command with a terminal in one of a service's tasks.
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { replaceQuery, useParam } from "../router";
import { command, sentence } from "../text/format";
import { Field } from "../ui/Action";
import { Empty, Loaded, Notice } from "../ui/Page";

interface Run {
  task: string;
  words: string[];
}

export function Terminal({ service }: { service: Schema["ServiceRow"] }): VNode {
  const live = useWatch("/skein/v1/views/tasks", { service: service.ID, sort: "name", limit: 200 });
  const running = live.data?.Rows.filter(({ State }) => State === "running") ?? [];
  const named = useParam("task");
  const task = running.find(({ Name }) => Name === named) ?? running[0];
  const [program, setProgram] = useState("sh");
  const words = program.trim().split(/\s+/);
  const [run, setRun] = useState<Run>();
  const [failure, setFailure] = useState("");
  const host = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const element = host.current;
    if (run === undefined || element === null) return;
    const stop = new AbortController();
    setFailure("");
    import("../terminal/run")
      .then(({ runInTerminal }) => runInTerminal(element, run.task, run.words, stop.signal))
      .catch((error: Error) => setFailure(error.message));
    return () => stop.abort();
  }, [run]);
  const open = (event: Event): void => {
    event.preventDefault();
    if (task) setRun({ task: task.Name, words });
  };
  return (
    <>
      <Loaded live={live} isPart>
        {() =>
          task && (
            <form class="tools" onSubmit={open}>
              <Field
                label="Task"
                value={task.Name}
                options={[...new Set(running.map(({ Name }) => Name))]}
                onChange={(name) => replaceQuery({ task: name })}
              />
              <Field label="Program" value={program} onChange={setProgram} />
              <button type="submit" class="primary">
                {run ? "Open anew" : "Open"}
              </button>
            </form>
          )
        }
      </Loaded>
      {failure && <Notice condition="failing">{sentence(failure)}</Notice>}
      <div class="card">
        {run ? (
          <div class="terminal-frame">
            <div ref={host} />
          </div>
        ) : (
          <Empty>
            {task
              ? "Choose a task, and open a shell in it. The audit log records who opens one."
              : "No task of this service runs."}
          </Empty>
        )}
        <div class="pages">
          <span>{run && "Shift+Tab leaves the terminal. The program ends when you leave this tab."}</span>
          <code>{command("exec", "-it", task?.Name ?? service.Name, ...words)}</code>
        </div>
      </div>
    </>
  );
}
