// The VNC client, which the browser loads only when a machine's screen opens.
import RFB from "@novnc/novnc";
import { call, stream } from "../api/calls";
import { frameReader } from "../text/frames";

export interface Keyboard {
  sendCtrlAltDel(): void;
}

/** Settles when the connection has ended. */
export async function showScreen(
  host: HTMLElement,
  task: string,
  signal: AbortSignal,
  onConnect: (keyboard: Keyboard) => void,
): Promise<void> {
  const config = { Console: "screen" as const, AttachStdin: true, AttachStdout: true };
  const { Id: id } = await call("post", "/skein/v1/services/{id}/exec", { id: task }, config);
  if (signal.aborted) return;
  await new Promise<void>((resolve, reject) => {
    // noVNC takes this for a WebSocket, and sets its handlers.
    const channel = {
      binaryType: "",
      protocol: "",
      readyState: "open",
      onopen: null,
      onerror: null,
      onmessage: (_: { data: ArrayBuffer }): void => undefined,
      onclose: (_: object): void => undefined,
      send: (bytes: Uint8Array) => run.write(bytes),
      close(): void {
        run.cancel();
        channel.readyState = "closed";
        queueMicrotask(() => channel.onclose({ code: 1000 }));
      },
    };
    const screen = new RFB(host, channel);
    screen.background = "none";
    screen.scaleViewport = true;
    const run = stream(
      "post",
      "/exec/{id}/start",
      { id },
      {
        data: frameReader((_, bytes) => channel.onmessage({ data: bytes.slice().buffer })),
        end(failure) {
          if (failure) reject(failure);
          channel.close();
        },
      },
    );
    screen.addEventListener("connect", () => {
      screen.focus();
      onConnect(screen);
    });
    screen.addEventListener("disconnect", () => resolve());
    signal.addEventListener("abort", () => channel.readyState === "open" && screen.disconnect());
    // Without this, the guest would get every key, and the focus could not leave.
    host.addEventListener("keydown", (event) => event.key === "Tab" && event.shiftKey && event.stopPropagation(), {
      capture: true,
      signal,
    });
  });
}
