// Each role changes a variable, a secret, a route and a limit. Deploying the lines that the page shows changes nothing.
import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Locator, Page } from "playwright-core";
import { shows, skein } from "./browser";
import type { Watcher } from "./checks";
import { asEachRole, button, go, type Role, statusOfPost } from "./tabs";

const STACK = "own-edit";
const WEB = `${STACK}_web`;
const FILE = ["--compose-file", "src/test/browser/edits.yaml"];
const HARD = " $HOME $X $$ \"a\" 'b' \\n #c: ü\u0085\n{{.Task.Slot}}\ttrue ";
const LABELS = [
  "Set environment variable",
  "Remove environment variable",
  "Change a secret",
  "Change limits",
  "Change routes",
];

const field = (page: Page, label: string): Locator => page.getByRole("dialog").getByLabel(label, { exact: true });

/** Opens a dialog, fills it in, and returns the text of its difference. */
async function review(page: Page, label: string, fill: () => Promise<unknown>): Promise<string> {
  const dialog = page.getByRole("dialog");
  await button(page, label).click();
  await dialog.locator(".field :focus").waitFor();
  await fill();
  await button(dialog, "Preview changes").press("Enter");
  await button(dialog, "Back").waitFor();
  assert.equal(await dialog.locator(":focus").count(), 1, "the keyboard's focus has left the dialog");
  return dialog.innerText();
}

/** Returns the dialog's lines for the file. */
async function confirm(page: Page, label: string): Promise<string[]> {
  const dialog = page.getByRole("dialog");
  const lines = await dialog.locator(".lines code").allTextContents();
  await button(dialog, label).click();
  await dialog.waitFor({ state: "detached" });
  return lines;
}

async function copiesTheLines(page: Page): Promise<void> {
  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  const copy = button(page, "Copy the lines");
  await copy.press("Enter");
  await copy.locator(".healthy").waitFor();
  assert.equal(await page.evaluate(() => navigator.clipboard.readText()), await page.textContent(".lines code"));
}

async function isRefused(tab: Watcher, role: Role): Promise<void> {
  const isSeen = role === "viewer";
  for (const [place, text] of [
    [`/services/${WEB}?tab=settings`, isSeen ? "PASSWORD" : "It may have been removed"],
    [`/services/${WEB}?tab=routes`, isSeen ? "edit.localhost" : "It may have been removed"],
    ["/resources?tab=secrets", isSeen ? `${STACK}_key` : "There are no secrets"],
  ] as const) {
    await go(tab, place, text);
    for (const label of [...LABELS, `Change ${STACK}_key`]) assert.equal(await button(tab.page, label).count(), 0);
  }
  const edit = { SetVariables: { MODE: role }, AddRoutes: ["taken.localhost:80"], LimitCPU: "1" };
  assert.equal(await statusOfPost(tab, `/skein/v1/services/${WEB}/edit`, edit), isSeen ? 403 : 404);
  assert.equal(await statusOfPost(tab, `/skein/v1/secrets/${STACK}_key/edit`, { Data: "YQ==" }), isSeen ? 403 : 404);
}

/** Returns what the file needs for these edits. */
async function edits(tab: Watcher, role: Role): Promise<string[]> {
  const { page } = tab;
  const isAdmin = role === "admin";
  const lines: string[] = [];
  await go(tab, `/services/${WEB}?tab=settings`, "PASSWORD");

  const variable = await review(page, "Set environment variable", async () => {
    await field(page, "Variable").selectOption("MODE");
    assert.equal(await field(page, "Value").inputValue(), isAdmin ? "fast" : "slow");
    await field(page, "Variable").selectOption("PASSWORD");
    assert.equal(await field(page, "Value").inputValue(), "");
    await field(page, "Variable").selectOption(isAdmin ? "(new variable)" : "MODE");
    if (isAdmin) await field(page, "Name").fill("null");
    await field(page, "Value").fill(isAdmin ? HARD : "fast");
  });
  assert.match(variable, /next deployment of own-edit undoes this change.*service update --env-add/s);
  if (isAdmin) await tab.check();
  await copiesTheLines(page);
  lines.push(...(await confirm(page, "Set environment variable")));

  await review(page, "Remove environment variable", () => field(page, "Variable").selectOption(`OLD_${role}`));
  await confirm(page, "Remove environment variable");
  lines.push(`services: { web: { environment: { OLD_${role}: !reset null } } }`);

  const secret = await review(page, "Change a secret", () => field(page, "New value").fill(`s3cret-ü-${role}`));
  assert.match(secret, /Update secret own-edit_key.*Update service own-edit_web/s);
  assert.match(secret, /Deploy a file keeps the new value/);
  assert.doesNotMatch(secret, /next deployment/);
  await confirm(page, "Change a secret");
  assert.doesNotMatch(secret + (await page.content()), /s3cret/);
  process.env.KEY = `s3cret-ü-${role}`;

  await review(page, "Change limits", async () => {
    assert.equal(await field(page, "Memory limit").inputValue(), isAdmin ? "96m" : "128m");
    if (isAdmin) await tab.check();
    await field(page, "Memory limit").fill(isAdmin ? "" : "96m");
    await field(page, isAdmin ? "CPU limit" : "Reserved CPUs").fill(isAdmin ? "0.5" : "0.01");
    await field(page, "Process limit").fill(isAdmin ? "50" : "60");
  });
  lines.push(...(await confirm(page, "Change limits")));

  await go(tab, `/services/${WEB}?tab=routes`, "edit.localhost");
  const route = await review(page, "Change routes", async () => {
    const present = await field(page, "Routes").inputValue();
    assert.match(present, /^edit\.localhost\/ping:80,basic-auth=own-edit_users/);
    await field(page, "Routes").fill(`${present}\n${role}.localhost:0`);
    await button(page, "Preview changes").click();
    await page.getByRole("alert").getByText("invalid port", { exact: false }).waitFor();
    assert.equal(await page.locator("dialog :focus").count(), 1, "a failure has taken the keyboard's focus");
    await field(page, "Routes").fill(`${present}\n${role}.localhost:80,max-body=1m`);
  });
  assert.match(route, new RegExp(`--route-add ${role}.localhost:80,max-body=1m ${WEB}`));
  lines.push(...(await confirm(page, "Change routes")));
  return lines;
}

async function refusesAnOutdatedDifference(admin: Watcher): Promise<void> {
  const { page } = admin;
  await go(admin, "/resources?tab=secrets", `${STACK}_key`);
  await review(page, `Change ${STACK}_key`, () => field(page, "New value").fill("never stored"));
  assert.equal(await statusOfPost(admin, `/skein/v1/services/${WEB}/edit`, { LimitPids: 70 }), 200);
  await button(page.getByRole("dialog"), "Change").click();
  await page.getByRole("alert").getByText("has changed since the difference was shown").waitFor();
  await page.keyboard.press("Escape");
}

async function keepsAGuardInARollback(admin: Watcher): Promise<void> {
  const dialog = admin.page.getByRole("dialog");
  const routes = () => skein("service", "inspect", "--format", "{{json .Spec.Routes}}", WEB);
  await skein("service", "update", "--detach", "--route-set", "admin.localhost,allow=10.9.0.0/16", WEB);
  await go(admin, `/services/${WEB}?tab=routes`, "admin.localhost");
  await button(admin.page, "Roll back").click();
  await button(dialog, "Roll back").click();
  await dialog.getByText("keeps the address list of admin.localhost").waitFor();
  await admin.page.keyboard.press("Escape");
  await dialog.waitFor({ state: "detached" });
  assert.match(await routes(), /10\.9\.0\.0/);
  await skein("service", "update", "--detach", "--route-set", "admin.localhost,no-allow", WEB);
  assert.doesNotMatch(await routes(), /10\.9\.0\.0/);
}

export async function editsAsEachRole(admin: Watcher): Promise<void> {
  Object.assign(process.env, {
    KEY: "first",
    USERS: "ann:$2y$04$Oa8Jg4GrziYEB8C/09EClOpVFkIgZ1aQJcijWtvskwaU6h4Ca/8Be",
  });
  await skein("stack", "deploy", "--detach", ...FILE, STACK);
  const lines: string[] = [];
  await asEachRole(admin, async (tab, role, may) => {
    if (!may) return isRefused(tab, role);
    // No edit is taken while the file is being deployed.
    if (role === "deployer") await go(tab, `/stacks/${STACK}?tab=revisions`, /^deployed$/i);
    lines.push(...(await edits(tab, role)));
  });

  const folder = await mkdtemp(join(tmpdir(), "skein-edits-"));
  try {
    const files = [...FILE];
    for (const [index, text] of lines.entries()) {
      const file = join(folder, `${index}.yaml`);
      await writeFile(file, text);
      files.push("--compose-file", file);
    }
    await skein("stack", "diff", "--exit-code", ...files, STACK);
  } finally {
    await rm(folder, { recursive: true });
  }
  await refusesAnOutdatedDifference(admin);
  await go(admin, `/stacks/${STACK}`, "The next deployment can undo changes");
  await admin.page.getByRole("link", { name: "See the changes" }).click();
  await shows(admin.page, "by dora");
  await keepsAGuardInARollback(admin);
  await skein("stack", "rm", "--detach", STACK);
}
