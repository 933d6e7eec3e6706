// `skein login --sso`, with a browser on the same machine and with a pasted code.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtemp, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import type { Browser } from "playwright-core";
import { PATIENCE_MS, shows, skein } from "./browser";
import { button } from "./tabs";

/** `manager` is an address at which the browser and the command reach a manager. */
export async function logsACommandIn(browser: Browser, manager: string): Promise<void> {
  const origin = `https://${manager}:7443`;
  await skein("swarm", "update", "--api-port", "7443");
  await skein("user", "create", "--role", "viewer", "lena");
  const { hash } = new URL(await skein("dashboard", "--user", "lena"));
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  page.setDefaultTimeout(PATIENCE_MS);
  const deadline = performance.now() + PATIENCE_MS;
  // The manager opens its port a moment after the update.
  while (!(await page.request.get(`${origin}/_ping`).catch(() => null))) {
    assert(performance.now() < deadline, "the API port does not open");
  }
  await page.goto(`${origin}/${hash}`);
  await page.getByLabel("Screens").waitFor();

  // A desktop whose opener does nothing: the story opens the printed address itself.
  const home = await mkdtemp(join(tmpdir(), "skein-login-"));
  await writeFile(join(home, "xdg-open"), "#!/bin/sh\n", { mode: 0o700 });
  const desktop = { DISPLAY: ":0", XDG_RUNTIME_DIR: home, PATH: home + delimiter + process.env.PATH };
  const env = { ...process.env, ...desktop, XDG_CONFIG_HOME: home, SKEIN_HOST: undefined, SKEIN_NO_RESIDENT: "1" };
  const run = (...words: string[]) => promisify(execFile)("../skein", words, { env, timeout: PATIENCE_MS });
  const address = async ({ child }: ReturnType<typeof run>): Promise<string> => {
    assert(child.stdout);
    for await (const line of createInterface(child.stdout)) {
      if (line.includes(origin)) return line.trim();
    }
    assert.fail("the command has printed no address");
  };
  try {
    const local = run("login", "--sso", origin);
    const withPort = await address(local);
    const listener = `http://127.0.0.1:${withPort.split("port=")[1]}`;
    await assert.rejects(fetch(`${listener}/0/a-code-of-another-website`));
    await page.goto(withPort);
    await shows(page, "lena");
    await button(page, "Authorize the CLI").click();
    await page.getByText("return to the terminal").waitFor();
    const context = /use the context (\S+)\./.exec((await local).stdout)?.[1] ?? "";
    assert.equal((await stat(join(home, "skein/contexts", context, "token"))).mode & 0o777, 0o600);
    const [user, token = ""] = (await run("user", "whoami", "--format", "{{.Name}} {{.Token}}")).stdout.split(/\s/);
    assert.equal(user, "lena");

    await skein("token", "rm", token);
    await assert.rejects(run("service", "ls"), new RegExp(`revoked.*skein login --sso ${origin}`));

    const remote = run("login", "--sso", "--no-open", origin);
    await page.goto(await address(remote));
    await button(page, "Authorize the CLI").click();
    remote.child.stdin?.write(`${await page.locator(".command code").innerText()}\n`);
    await remote;
    assert.match(await skein("token", "ls"), /skein login --sso/);
    assert.match((await run("logout", "--sso")).stdout, /Logged out/);
    assert.doesNotMatch(await skein("token", "ls"), /skein login --sso/);
  } finally {
    await rm(home, { recursive: true });
  }
  await page.close();
  await skein("swarm", "update", "--api-port", "0");
}
