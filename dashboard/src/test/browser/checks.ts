// What must hold for every tab and on every screen.
import assert from "node:assert/strict";
import axe from "axe-core";
import type { Page, WebSocket } from "playwright-core";
import { loaded, PATIENCE_MS } from "./browser";

/** Records what a tab does wrong, from before its first request. */
export class Watcher {
  private readonly faults: string[] = [];
  private readonly sockets = new Set<WebSocket>();

  private constructor(readonly page: Page) {}

  static async of(page: Page, link: string): Promise<Watcher> {
    const watcher = new Watcher(page);
    const { faults, sockets } = watcher;
    const { origin } = new URL(link);
    page.on("request", (request) => {
      const url = new URL(request.url());
      const isExpected = url.origin === origin && /^\/([\w-]+\.\w+|skein\/v1\/session)?$/.test(url.pathname);
      if (!isExpected) faults.push(`a request for ${url}`);
    });
    page.on("websocket", (socket) => {
      if (socket.url() !== `${origin.replace("http", "ws")}/skein/v1/live`) faults.push(`a socket to ${socket.url()}`);
      sockets.add(socket);
      socket.on("close", () => sockets.delete(socket));
    });
    page.on("pageerror", (error) => faults.push(`an error: ${error.stack}`));
    page.once("load", () => page.on("load", () => faults.push("a reload")));
    await page.exposeFunction("reportViolation", (text: string) => faults.push(`a violation of the policy: ${text}`));
    await page.addInitScript(() =>
      addEventListener("securitypolicyviolation", (event) =>
        Reflect.get(window, "reportViolation")(`${event.violatedDirective} by ${event.sourceFile} ${event.blockedURI}`),
      ),
    );
    await page.addInitScript(axe.source);
    return watcher;
  }

  /** Judges all that the tab has done so far, and its present screen in both themes. */
  async check(): Promise<void> {
    await loaded(this.page);
    assert.equal(await this.page.locator(".markup").count(), 0, "a user's text has become an element");
    await this.checkAccessibility("light", {});
    // The themes differ only in their colours.
    await this.checkAccessibility("dark", { runOnly: ["color-contrast", "link-in-text-block"] });
    // A socket that the page has given up may still be closing.
    if (this.sockets.size > 1) await [...this.sockets][0]?.waitForEvent("close", { timeout: PATIENCE_MS });
    assert(this.sockets.size <= 1, "the tab has several WebSockets");
    assert.deepEqual(this.faults, []);
  }

  private async checkAccessibility(colorScheme: "light" | "dark", options: axe.RunOptions): Promise<void> {
    await this.page.emulateMedia({ colorScheme });
    const violations = await this.page.evaluate(async (chosen) => {
      const engine: typeof axe = Reflect.get(window, "axe");
      return (await engine.run({ ...chosen, preload: false, resultTypes: ["violations"] })).violations;
    }, options);
    const serious = violations
      .filter(({ impact }) => impact === "serious" || impact === "critical")
      .flatMap(({ id, nodes }) => nodes.map(({ html, failureSummary }) => `${id}: ${html}\n${failureSummary}`));
    assert.equal(serious.length, 0, `axe-core on ${this.page.url()} (${colorScheme}):\n${serious.join("\n")}`);
  }
}
