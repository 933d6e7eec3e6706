// The steps that deploy a pasted file, stop, start, run a job and restore a backup, as each role.
import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Locator, Page } from "playwright-core";
import { PATIENCE_MS, shows, skein } from "./browser";
import type { Watcher } from "./checks";
import { asEachRole, button, go, statusOfPost } from "./tabs";

/** The story's image of busybox. */
const [image = ""] = process.argv.slice(2);
const PHONE = { width: 390, height: 800 };
const STACK = "own-notes";
const FILE = `services:
  db:
    image: \${IMAGE}
    command: [sh, -c, 'echo "$$(cat /data/note) is old, $$EDITION"; echo $$EDITION >/data/note; exec httpd -f']
    env_file: .env
    stop_signal: SIGKILL
    volumes: [data:/data]
    deploy:
      update_config: { monitor: 1ms }
      placement: { constraints: [node.hostname != m1] }
  report:
    image: \${IMAGE}
    command: ["true"]
    depends_on: [db]
    x-skein: { schedule: "@yearly" }
volumes:
  data:
`;

const dialogOf = (page: Page): Locator => page.getByRole("dialog");

async function confirm(page: Page, label: string): Promise<void> {
  await button(dialogOf(page), label).click();
  await dialogOf(page).waitFor({ state: "detached" });
}

/** The page offers none of these actions, and the manager refuses each of these requests. */
async function isRefused(tab: Watcher, labels: string[], requests: Record<string, object>): Promise<void> {
  for (const label of labels) assert.equal(await tab.page.getByRole("button", { name: label }).count(), 0, label);
  for (const [path, body] of Object.entries(requests)) {
    assert.match(String(await statusOfPost(tab, `/skein/v1/${path}`, body)), /^40[34]$/, path);
  }
}

export async function deploysAPastedFile(admin: Watcher): Promise<void> {
  await asEachRole(admin, async (tab, role) => {
    const { page } = tab;
    const dialog = dialogOf(page);
    const review = async (File: string, edition: string): Promise<void> => {
      await dialog.getByLabel("Compose file").fill(File);
      await dialog.getByLabel("Environment variables").fill(`IMAGE=${image}\nEDITION=${edition}`);
      await button(dialog, "Preview changes").click();
    };
    const request = { [`stacks/${STACK}/compose`]: { File: `services: {db: {image: "${image}"}}` } };
    await go(tab, role === "admin" ? `/stacks/${STACK}` : "/stacks", role === "admin" ? "revision 1" : "Stacks");
    if (role === "viewer") return isRefused(tab, ["Deploy a file"], request);
    await button(page, "Deploy a file").click();
    if (role === "admin") {
      await page.waitForFunction(() => document.querySelector("textarea")?.value.includes("services:"));
      await review(FILE, "second");
      await dialog.locator("ins").getByText("second").first().waitFor();
      await confirm(page, "Deploy a file");
      await shows(page, "deployed revision 2");
      return;
    }
    const desktop = page.viewportSize() ?? PHONE;
    if (role === "deployer") await page.setViewportSize(PHONE);
    await dialog.getByLabel("Stack").fill(STACK);
    await review(FILE.replace("data:/data", "./data:/data:ro"), "first");
    if (role === "stranger") {
      await shows(page, "don't have permission to deploy");
      await button(dialog, "Cancel").click();
      return isRefused(tab, [], request);
    }
    await shows(page, /compose\.yaml:7: .*a pasted file has no files/);
    page.once("dialog", (question) => question.dismiss());
    await page.keyboard.press("Escape");
    await shows(page, "nothing was changed");
    const { y = Infinity } = (await button(dialog, "Preview changes").boundingBox()) ?? {};
    assert(y < PHONE.height, "the errors have pushed the dialog's end out of the window");
    await page.setViewportSize(desktop);
    await tab.check();
    await review(FILE, "first");
    await shows(page, `Create service ${STACK}_db`);
    await confirm(page, "Deploy a file");
    await shows(page, "deployed revision 1");
    await go(tab, `/stacks/${STACK}?tab=revisions`, "by dora");
  });
}

export async function stopsStartsAndRunsAJob(admin: Watcher): Promise<void> {
  await asEachRole(admin, async (tab, role, may) => {
    const { page } = tab;
    const [stack, db, job] = [`stacks/${STACK}`, `services/${STACK}_db`, `services/${STACK}_report`];
    const seen = (text: string): string => (role === "stranger" ? "It may have been removed" : text);
    await go(tab, `/${job}`, seen("replicated job"));
    if (!may) {
      await isRefused(tab, ["Run now", "Stop"], { [`${job}/change`]: { Restart: true }, [`${db}/stop`]: {} });
      await go(tab, `/${stack}`, seen("revision 2"));
      return isRefused(tab, ["Stop"], { [`${stack}/stop`]: {}, [`${stack}/start`]: {}, [`${db}/start`]: {} });
    }
    await button(page, "Run now").click();
    await confirm(page, "Run now");
    await page
      .getByText("began a run")
      .nth(role === "admin" ? 1 : 0)
      .waitFor();
    // Stopping the stack would fail a run that has not ended.
    const deadline = Date.now() + PATIENCE_MS;
    while (!(await skein("service", "ps", `${STACK}_report`)).includes("Complete")) {
      assert(Date.now() < deadline, "the job's run has not completed");
    }

    await go(tab, `/${role === "admin" ? db : stack}`, "Recent events");
    await button(page, "Stop").click();
    await shows(page, `Stop ${STACK}_db, which terminates 1 running task`);
    await confirm(page, "Stop");
    await shows(page, "was stopped");
    await shows(page, /0 of \d tasks? running/);
    await button(page, "Start").click();
    await confirm(page, "Start");
    await shows(page, "1 of 1 task running");
  });
}

export async function restoresABackup(admin: Watcher): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), "skein-backups-"));
  const volume = `${STACK}_data`;
  try {
    await writeFile(join(folder, "password"), "correct horse");
    await skein("secret", "create", "restic", join(folder, "password"));
    await skein("volume", "repository", "add", "nas", join(folder, "nas"), "--password-secret", "restic");
    await skein("exec", `${STACK}_db`, "sh", "-c", "echo the backup >/data/note");
    await skein("volume", "backup", volume);
    await skein("exec", `${STACK}_db`, "rm", "/data/note");
    await asEachRole(admin, async (tab, role, may) => {
      const { page } = tab;
      await go(tab, "/volumes", role === "stranger" ? "There are no volumes" : volume);
      if (!may) return isRefused(tab, ["Restore"], { "volumes/restore": { Name: volume, Overwrite: true } });
      if (role === "deployer") await go(tab, `/stacks/${STACK}?tab=volumes`, volume);
      await page.getByRole("button", { name: `Restore ${volume}` }).click();
      if (role === "admin") await button(dialogOf(page), "Preview changes").click();
      await shows(page, `Stop ${STACK}_db.1 while the data is replaced`);
      await tab.check();
      if (role === "admin") {
        await button(dialogOf(page), "Cancel").click();
        return shows(page, "retained copy, kept until");
      }
      await confirm(page, "Restore");
      await go(tab, `/stacks/${STACK}?tab=logs`, "the backup is old");
    });
    await skein("volume", "repository", "rm", "nas");
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
