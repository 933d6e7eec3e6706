// What the steps of the story do with a tab, and a tab for each role.
import assert from "node:assert/strict";
import type { Browser, Locator, Page } from "playwright-core";
import { newTab, shows, skein } from "./browser";
import { Watcher } from "./checks";

export const button = (within: Page | Locator, name: string): Locator =>
  within.getByRole("button", { name, exact: true });

export async function openIn(browser: Browser, link: string): Promise<Watcher> {
  const tab = await Watcher.of(await newTab(browser), link);
  await tab.page.goto(link);
  return tab;
}

/** Goes to a screen and waits for a text of its data. */
export async function go(tab: Watcher, place: string, text: string | RegExp): Promise<void> {
  await tab.page.evaluate((fragment) => location.assign(`#${fragment}`), place);
  // The screen before must be gone, because it may have the text too.
  await tab.page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve))));
  await shows(tab.page, text);
}

/** Also checks the screen, which takes a while. */
export async function visit(tab: Watcher, place: string, text: string | RegExp): Promise<void> {
  await go(tab, place, text);
  await tab.check();
}

/** Each role with its user. The deployer has the stacks `shop` and `own-*`, and the stranger is a deployer of others. */
const USERS = {
  deployer: ["--role", "deployer", "--stack", "shop", "--stack", "own-*", "dora"],
  stranger: ["--role", "deployer", "--stack", "other-*", "sam"],
  viewer: ["--role", "viewer", "vic"],
};

export type Role = "admin" | keyof typeof USERS;

const tabs = new Map<Role, Watcher>();

export async function tabOf(role: Role, admin: Watcher): Promise<Watcher> {
  const known = role === "admin" ? admin : tabs.get(role);
  if (known) return known;
  const browser = admin.page.context().browser();
  assert(browser && role !== "admin");
  await skein("user", "create", ...USERS[role]);
  const tab = await openIn(browser, await skein("dashboard", "--user", USERS[role].at(-1) ?? ""));
  await tab.page.getByLabel("Screens").waitFor();
  tabs.set(role, tab);
  return tab;
}

/** Runs a step as each role in turn. The tabs stay logged in for later steps. `may` is true of admin and deployer. */
export async function asEachRole(
  admin: Watcher,
  run: (tab: Watcher, role: Role, may: boolean) => Promise<void>,
): Promise<void> {
  const roles = ["viewer", "stranger", "deployer", "admin"] as const;
  const opened = await Promise.all(roles.map(async (role) => ({ role, tab: await tabOf(role, admin) })));
  for (const { role, tab } of opened) await run(tab, role, role === "admin" || role === "deployer");
}

/** Sends what the page does not offer through a socket of the tab's session, and returns the manager's status. */
export function statusOfPost(tab: Watcher, Path: string, Body: object): Promise<number> {
  return tab.page.evaluate(
    (request) =>
      new Promise<number>((resolve) => {
        const socket = new WebSocket(`${location.origin.replace("http", "ws")}/skein/v1/live`);
        let status = 0;
        socket.onopen = () => socket.send(JSON.stringify({ Key: localStorage.getItem("skein.key") }));
        socket.onclose = () => resolve(status);
        socket.onmessage = ({ data }) => {
          const message = JSON.parse(data);
          if (message.Principal) socket.send(JSON.stringify(request));
          if (message.ID !== request.ID) return;
          status = message.Status;
          socket.close();
        };
      }),
    { ID: 1, Method: "POST", Path, Body },
  );
}
