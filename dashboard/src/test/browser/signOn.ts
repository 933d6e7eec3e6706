// Single sign-on against Glewlwyd, whose people tools/oidc-provider lists.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import type { Browser, Page } from "playwright-core";
import { PATIENCE_MS, shows, skein } from "./browser";
import type { Watcher } from "./checks";
import { button, go, openIn } from "./tabs";

const SIGN_IN = "Sign in with single sign-on";

async function signIn(browser: Browser, address: string, person: string): Promise<Page> {
  const page = await browser.newPage({ ignoreHTTPSErrors: true, locale: "en-US" });
  page.setDefaultTimeout(PATIENCE_MS);
  await page.goto(address);
  await button(page, SIGN_IN).click();
  await page.locator("#username").fill(person);
  await page.locator("#password").fill("password");
  await page.locator("#loginbut").click();
  await page.getByRole("button", { name: "Continue" }).click();
  return page;
}

async function mapsAGroupOnThePage(admin: Watcher): Promise<void> {
  const { page } = admin;
  await go(admin, "/users", "Add a user");
  await button(page, "Add a user").click();
  await page.getByRole("dialog").getByLabel("Name").fill("team");
  await page.getByLabel("SSO groups").fill("ops");
  // Mallory has this domain too, but her address is not verified.
  await page.getByLabel("SSO email addresses").fill("@example.com");
  await shows(page, "--sso-group ops --sso-email @example.com");
  await button(page.getByRole("dialog"), "Add a user").click();
  await shows(page, "ops, @example.com");
}

/** `host` is the address at which the nodes and the browser reach this machine. */
export async function signsInAtTheProvider(admin: Watcher, host: string): Promise<void> {
  const browser = admin.page.context().browser();
  assert(browser);
  const home = `${new URL(admin.page.url()).origin}/`;
  const folder = await mkdtemp(join(tmpdir(), "skein-provider-"));
  const url = `https://${host}:4593`;
  const provider = spawn("../tools/oidc-provider", [folder, url, home]);
  const complaints = text(provider.stderr);
  const ended = once(provider, "exit");
  try {
    for await (const line of createInterface(provider.stdout)) if (line.includes("started on")) break;
    if (provider.stdout.readableEnded) assert.fail(`the provider does not start: ${await complaints}`);
    provider.stdout.resume();
    await writeFile(join(folder, "secret"), "client-secret\n");
    await skein("secret", "create", "oidc", join(folder, "secret"));
    const client = ["--oidc-client-id=skein", "--oidc-client-secret=oidc", `--oidc-ca-root=${folder}/root.pem`];
    await skein("swarm", "update", `--oidc-issuer=${url}/api/oidc`, ...client);
    await mapsAGroupOnThePage(admin);

    const alice = await signIn(browser, `${home}#/nodes`, "alice");
    await alice.getByRole("heading", { name: "Nodes" }).waitFor();
    assert.match(await alice.locator(".caller").innerText(), /alice@example.com\s+Viewer/);
    assert.equal(alice.url(), `${home}#/nodes`);

    const mallory = await signIn(browser, home, "mallory");
    await shows(mallory, "no verified address and the groups guests");
    await mallory.goto(`${home}?state=foreign&code=stolen`);
    await shows(mallory, "did not begin in this tab");
    await mallory.close();
    await go(admin, "/audit", "team (alice@example.com)");
    await shows(admin.page, "anonymous (mallory/");

    provider.kill("SIGKILL");
    await ended;
    const late = await openIn(browser, home);
    await late.page.route(/\?sign-on$/, async (route) => {
      await shows(late.page, "Contacting the identity provider");
      await route.continue();
    });
    await button(late.page, SIGN_IN).click();
    await shows(late.page, /Can't use .* can't connect .* You can still log in with a link or a token/);
    await late.check();
    await late.page.close();

    await skein("swarm", "update", "--oidc-issuer=");
    await shows(alice, "Log in to Skein");
    await alice.close();
  } finally {
    provider.kill("SIGKILL");
    await ended;
    await rm(folder, { recursive: true });
  }
}
