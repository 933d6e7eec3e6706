// The terminal emulator, which the browser loads only when a terminal opens.
import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";
import { call, stream } from "../api/calls";
import { frameReader } from "../text/frames";
import { redirectStyles } from "./styles";

/** Settles when the program or the serial console has ended. The terminal stays until the signal. */
export async function runInTerminal(
  host: HTMLElement,
  task: string,
  program: string[] | "serial",
  signal: AbortSignal,
): Promise<void> {
  if (signal.aborted) return;
  const terminal = new Terminal({
    fontFamily: getComputedStyle(host).fontFamily,
    fontSize: 13,
    theme: { background: "#12141a", foreground: "#dfe2ea" },
  });
  const fit = new FitAddon();
  const resizer = new ResizeObserver(() => fit.fit());
  terminal.loadAddon(fit);
  terminal.attachCustomKeyEventHandler((event) => !(event.key === "Tab" && event.shiftKey));
  redirectStyles(signal);
  terminal.open(host);
  fit.fit();
  resizer.observe(host);
  signal.addEventListener("abort", () => {
    resizer.disconnect();
    terminal.dispose();
  });

  const attached = { Tty: true, AttachStdin: true, AttachStdout: true, AttachStderr: true };
  const config =
    program === "serial"
      ? { ...attached, Console: program }
      : { ...attached, Cmd: program, Env: ["TERM=xterm-256color"], ConsoleSize: [terminal.rows, terminal.cols] };
  const { Id: id } = await call("post", "/skein/v1/services/{id}/exec", { id: task }, config);
  if (signal.aborted) return;
  await new Promise<void>((resolve, reject) => {
    const run = stream(
      "post",
      "/exec/{id}/start",
      { id },
      {
        begun: () => terminal.focus(),
        data: frameReader((_, bytes) => terminal.write(bytes)),
        end: (failure) => (failure ? reject(failure) : resolve()),
      },
    );
    signal.addEventListener("abort", run.cancel);
    terminal.onData((text) => run.write(new TextEncoder().encode(text)));
    terminal.onBinary((text) => run.write(Uint8Array.from(text, (char) => char.charCodeAt(0))));
    // A resize fails only if the program has ended, which the stream reports.
    terminal.onResize(({ rows, cols }) =>
      call("post", "/exec/{id}/resize", { id, h: rows, w: cols }).catch(() => null),
    );
  });
  const { ExitCode } = await call("get", "/exec/{id}/json", { id });
  const end = program === "serial" ? "The console has closed" : `The command exited with code ${ExitCode ?? "unknown"}`;
  if (!signal.aborted) terminal.write(`\r\n[${end}.]\x1b[?25l`);
}
