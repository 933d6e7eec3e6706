// A way into one of a service's tasks: a command with a terminal, or a machine's serial console or screen.
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { replaceQuery, useParam } from "../router";
import type { Keyboard } from "../terminal/screen";
import { command, sentence } from "../text/format";
import { Field } from "../ui/Action";
import { Empty, Loaded, Notice } from "../ui/Page";

interface Run {
  task: string;
  words: string[];
}

const TEXTS = {
  terminal: { offer: "a shell in it", hint: "The command is terminated when you leave this tab." },
  console: { offer: "its serial console", hint: "Press Enter for a prompt. Earlier output is in the logs." },
  screen: { offer: "its screen", hint: "Click the screen to send keystrokes to the VM." },
};

export function Terminal({ service, kind }: { service: Schema["ServiceRow"]; kind: keyof typeof TEXTS }): VNode {
  const live = useWatch("/skein/v1/views/tasks", { service: service.ID, sort: "name", limit: 200 });
  const running = live.data?.Rows.filter(({ State }) => State === "running").map(({ Name }) => Name) ?? [];
  const named = useParam("task");
  const [opened, setOpened] = useState<Run>();
  // Selecting another task ends the session. Until then, the selection stays with it, even if its task stops.
  const run = named === "" || named === opened?.task ? opened : undefined;
  const task = run?.task ?? running.find((each) => each === named) ?? running[0];
  const [program, setProgram] = useState("sh");
  const words = program.trim().split(/\s+/);
  const [failure, setFailure] = useState("");
  const [keyboard, setKeyboard] = useState<Keyboard>();
  const host = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const element = host.current;
    setFailure("");
    setKeyboard(undefined);
    if (run === undefined || element === null) return;
    const stop = new AbortController();
    const attach = async (): Promise<void> => {
      if (kind !== "screen") {
        const { runInTerminal } = await import("../terminal/run");
        return runInTerminal(element, run.task, kind === "console" ? "serial" : run.words, stop.signal);
      }
      const { showScreen } = await import("../terminal/screen");
      await showScreen(element, run.task, stop.signal, setKeyboard);
      throw new Error("the screen has closed. The VM may have stopped or migrated");
    };
    attach().catch((error: Error) => stop.signal.aborted || setFailure(error.message));
    return () => stop.abort();
  }, [run]);
  useEffect(() => setOpened((last) => (named === "" || named === last?.task ? last : undefined)), [named]);
  const open = (event: Event): void => {
    event.preventDefault();
    if (task === undefined) return;
    replaceQuery({ task });
    setOpened({ task, words });
  };
  const name = task ?? service.Name;
  return (
    <>
      <Loaded live={live} isPart>
        {() =>
          task && (
            <form class="tools" onSubmit={open}>
              <Field
                label="Task"
                value={task}
                options={[...new Set([...running, task])]}
                onChange={(chosen) => replaceQuery({ task: chosen })}
              />
              {kind === "terminal" && <Field label="Command" value={program} onChange={setProgram} />}
              <button type="submit" class="primary">
                {run ? "Reopen" : "Open"}
              </button>
              {keyboard && !failure && (
                <button type="button" onClick={() => keyboard.sendCtrlAltDel()}>
                  Send Ctrl-Alt-Del
                </button>
              )}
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
              ? `Choose a task, and open ${TEXTS[kind].offer}. The audit log records who connects.`
              : "This service has no running tasks."}
          </Empty>
        )}
        <div class="pages">
          <span>{run && `Press Shift+Tab to move the focus out of the ${kind}. ${TEXTS[kind].hint}`}</span>
          {kind === "terminal" && <code>{command("exec", "-it", name, ...words)}</code>}
          {kind === "console" && <code>{command("console", name)}</code>}
        </div>
      </div>
    </>
  );
}
