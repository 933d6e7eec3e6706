// A bad deployment is rolled back from two tabs, one replica is backed up, and the stack is removed with its data.
import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { shows, skein } from "./browser";
import type { Watcher } from "./checks";
import { button, go, openIn } from "./tabs";

/** The story's image of busybox. */
const [image = ""] = process.argv.slice(2);
const STACK = "undo";
const DB = `${STACK}_db`;
const VOLUME = `${STACK}_data`;

const fileWith = (script: string): string => `services:
  db:
    image: ${image}
    command: [httpd, -f]
    stop_signal: SIGKILL
    volumes: [data:/data]
    deploy:
      replicas: 2
      update_config: { monitor: 1ms }
      placement: { constraints: [node.hostname != m1], max_replicas_per_node: 1 }
  web:
    image: ${image}
    command: [sh, -c, "${script}"]
    stop_signal: SIGKILL
    deploy:
      update_config: { monitor: 2s }
      placement: { constraints: [node.hostname != m1] }
volumes:
  data:
`;

async function confirm(page: Page, label: string): Promise<void> {
  await button(page.getByRole("dialog"), label).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

async function isRefusedAsOutdated(page: Page, label: string): Promise<void> {
  await button(page.getByRole("dialog"), label).click();
  await shows(page, /changed since .* nothing was done/);
  await button(page.getByRole("dialog"), "Cancel").click();
}

async function deploy(page: Page, script: string): Promise<void> {
  await page.getByRole("dialog").getByLabel("Compose file").fill(fileWith(script));
  await button(page, "Preview changes").click();
  await confirm(page, "Deploy a file");
}

export async function rollsBackOnceFromTwoTabs(first: Watcher): Promise<void> {
  const { page } = first;
  await go(first, "/stacks", "Stacks");
  await button(page, "Deploy a file").click();
  await page.getByRole("dialog").getByLabel("Stack").fill(STACK);
  await deploy(page, "exec httpd -f");
  await shows(page, "deployed revision 1");
  await button(page, "Deploy a file").click();
  await deploy(page, "exit 38");
  await go(first, `/stacks/${STACK}?tab=revisions`, /^failed$/i);

  const browser = page.context().browser();
  assert(browser);
  const second = await openIn(browser, await skein("dashboard"));
  await shows(second.page, "Managers reachable");
  await go(second, `/stacks/${STACK}`, "revision 2");
  for (const tab of [first, second]) {
    await button(tab.page, "Roll back").click();
    await tab.page.getByRole("dialog").locator("del").getByText("exit 38").waitFor();
  }
  await confirm(page, "Roll back");
  await shows(second.page, "deployed revision 3");
  await isRefusedAsOutdated(second.page, "Roll back");
  assert.doesNotMatch(await skein("service", "inspect", "--format", "{{json .Spec}}", `${STACK}_web`), /exit 38/);
  await second.page.close();
}

export async function marksTheFailedFile(tab: Watcher): Promise<void> {
  const { page } = tab;
  await go(tab, `/stacks/${STACK}`, "Recent events");
  await button(page, "Deploy a file").click();
  await shows(page, "The saved file is from revision 2, which failed. The stack was rolled back");
  await tab.check();
  await button(page, "Cancel").click();
}

export async function refusesOutdatedDialogs(tab: Watcher): Promise<void> {
  const { page } = tab;
  const web = `${STACK}_web`;
  await skein("service", "update", "--detach", "--label-add", "note=shown", web);
  await go(tab, `/services/${web}?tab=settings`, "shown");
  for (const label of ["Roll back", "Scale", "Change image"]) {
    await button(page, label).click();
    const shown = await page.getByRole("dialog").innerText();
    await skein("service", "update", "--detach", "--label-add", `note=after ${label}`, web);
    await page.locator(".facts").getByText(`after ${label}`).waitFor();
    assert.equal(await page.getByRole("dialog").innerText(), shown);
    if (label === "Change image") await page.getByLabel("Image", { exact: true }).fill(`${image}-other`);
    await isRefusedAsOutdated(page, label);
  }
  await go(tab, "/nodes/w1", "Recent events");
  await button(page, "Drain").click();
  await skein("node", "update", "--label-add", "disk=changed", "w1");
  await isRefusedAsOutdated(page, "Drain");
}

export async function acceptsThePreviewedLoss(tab: Watcher): Promise<void> {
  const { page } = tab;
  const web = `${STACK}_web`;
  await skein("service", "update", "--detach", "--route-add", "undo.localhost:80,allow=10.9.0.0/16", web);
  await go(tab, `/services/${web}?tab=routes`, "undo.localhost");
  await button(page, "Change routes").click();
  await page.getByRole("dialog").getByLabel("Routes", { exact: true }).fill("undo.localhost:80");
  await button(page, "Preview changes").click();
  await page.getByRole("dialog").getByRole("alert").filter({ hasText: "undo.localhost" }).first().waitFor();
  await confirm(page, "Change routes");
  assert.doesNotMatch(await skein("service", "inspect", "--format", "{{json .Spec.Routes}}", web), /10\.9\.0\.0/);
}

export async function backsUpOneOfTwoReplicas(tab: Watcher): Promise<void> {
  const { page } = tab;
  const dialog = page.getByRole("dialog");
  const rowOf = (slot: number) => page.getByRole("row").filter({ hasText: `${DB}.${slot}` });
  const folder = await mkdtemp(join(tmpdir(), "skein-backups-"));
  try {
    await writeFile(join(folder, "password"), "correct horse");
    await skein("secret", "create", "two", join(folder, "password"));
    for (const name of ["attic", "cellar"]) {
      await skein("volume", "repository", "add", name, join(folder, name), "--password-secret", "two");
    }
    await go(tab, "/volumes", `${DB}.2`);
    await rowOf(1).getByRole("button", { name: "Back up" }).click();
    await dialog.getByLabel("Repository").selectOption("cellar");
    await shows(page, "--repository cellar");
    await tab.check();
    await confirm(page, "Back up");
    await rowOf(1).locator("time").waitFor();

    await rowOf(1).getByRole("button", { name: "Restore" }).click();
    assert.match(await dialog.getByLabel("Backup").inputValue(), new RegExp(`${DB}.1 .* cellar`));
    await button(dialog, "Cancel").click();
    await rowOf(2).getByRole("button", { name: "Restore" }).click();
    await shows(page, `No backup of ${VOLUME} was found for ${DB}.2`);
    assert.equal(await button(dialog, "Preview changes").count(), 0);
    await button(dialog, "Close").click();
    for (const name of ["attic", "cellar"]) await skein("volume", "repository", "rm", name);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

export async function removesAStackWithItsData(tab: Watcher): Promise<void> {
  const { page } = tab;
  const dialog = page.getByRole("dialog");
  await go(tab, `/stacks/${STACK}`, "Recent events");
  await button(page, "Remove").click();
  assert.doesNotMatch(await dialog.innerText(), /--volumes/);
  await dialog.getByLabel("Volumes").selectOption("Delete them");
  assert.match(await dialog.innerText(), /skein volume recover.*skein stack rm --volumes undo/s);
  await dialog.getByLabel(`Type ${STACK} to confirm`).fill(STACK);
  await tab.check();
  await confirm(page, "Remove");
  await go(tab, `/volumes?search=${VOLUME}`, VOLUME);
  await page.getByText("retained copy, kept until").nth(1).waitFor();
}
