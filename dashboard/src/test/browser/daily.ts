// A deployer finds a request and its commit, backs up a stack, copies its data and renames a volume.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Page } from "playwright-core";
import { PATIENCE_MS, shows, skein } from "./browser";
import type { Watcher } from "./checks";
import { button, go, tabOf } from "./tabs";

/** The story's image of busybox. */
const [image = ""] = process.argv.slice(2);
const MARKUP = "<img class=markup src=x>";
const [LIVE, COPY, HOST] = ["own-live", "own-copy", "daily.localhost"];

const fileOf = (edition: string): string => `services:
  web:
    image: ${image}
    command: [httpd, -f, -h, /data]
    environment: { EDITION: ${edition} }
    stop_signal: SIGKILL
    volumes: [data:/data]
    secrets: [password]
    deploy:
      update_config: { monitor: 1ms }
      placement: { constraints: [node.hostname == w1] }
    x-skein: { routes: ["${HOST}:80", "quiet.localhost:80,access-log=false"] }
jobs:
  reindex: { image: "${image}", command: ["true"], triggers: { manual: true } }
  report: { image: "${image}", command: ["true"], triggers: { schedule: ["@yearly"] } }
secrets:
  password: { x-skein: { generate: true } }
volumes:
  data:
`;

const run = async (program: string, ...words: string[]): Promise<string> =>
  (await promisify(execFile)(program, words)).stdout.trim();

const get = (path: string): Promise<string> =>
  run(
    "curl",
    "--silent",
    "--insecure",
    "--noproxy",
    "*",
    "--max-time",
    "5",
    "--user-agent",
    MARKUP,
    `https://${HOST}${path}`,
  );

async function confirm(page: Page, label: string): Promise<void> {
  await button(page.getByRole("dialog"), label).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

/** Checks the screen, and that nothing on it needs sideways scrolling on a phone. */
async function checkWithPhone(tab: Watcher): Promise<void> {
  const { page } = tab;
  const desktop = page.viewportSize();
  assert(desktop);
  await tab.check();
  await page.setViewportSize({ width: 390, height: 800 });
  const cutOff = await page
    .locator("html, dialog, .table")
    .evaluateAll((all) => all.filter((each) => each.scrollWidth > each.clientWidth).map((each) => each.textContent));
  assert.deepEqual(cutOff, []);
  await page.setViewportSize(desktop);
}

/** Deploys two commits, and then the second again with a message. Returns their short hashes. */
async function deployTwoCommits(folder: string): Promise<string[]> {
  const file = join(folder, "compose.yaml");
  const git = (...words: string[]) =>
    run("git", "-C", folder, "-c", "user.name=a", "-c", "user.email=a@b.test", ...words);
  const commits: string[] = [];
  await git("init");
  for (const edition of ["first", "second"]) {
    await writeFile(file, fileOf(edition));
    await git("add", "compose.yaml");
    await git("commit", "--no-gpg-sign", "--message", `The ${edition} edition ${MARKUP}`);
    commits.push((await git("rev-parse", "HEAD")).slice(0, 8));
    await skein("stack", "deploy", "--compose-file", file, LIVE);
  }
  await writeFile(join(folder, "untracked"), "");
  await skein("stack", "deploy", "--compose-file", file, "--message", `Once more ${MARKUP}`, LIVE);
  return commits;
}

async function readsTheCommits(tab: Watcher, [first = "", second = ""]: string[]): Promise<void> {
  const { page } = tab;
  await go(tab, "/stacks", `The second edition ${MARKUP}`);
  await go(tab, `/stacks/${LIVE}?tab=revisions&revision=1`, "Deployed again without changes");
  assert.match(await page.locator(".redeployment").innerText(), new RegExp(`${second}\\s*dirty.*Once more <img`, "s"));
  await page.getByLabel("Compare with").selectOption("Revision 2");
  await page.locator("del").getByText("second").waitFor();
  assert.match(page.url(), /revision=1&from=2/);
  await checkWithPhone(tab);
  await button(page, "Roll back").click();
  await page.getByRole("dialog").getByText(first).waitFor();
  await checkWithPhone(tab);
  await button(page, "Cancel").click();
}

async function findsARequest(tab: Watcher, commit: string, viewer: Watcher): Promise<void> {
  const { page } = tab;
  const rows = page.locator(".requests tbody tr");
  await skein("exec", `${LIVE}_web`, "sh", "-c", "echo original >/data/note");
  const deadline = Date.now() + PATIENCE_MS;
  while ((await get("/note").catch(String)) !== "original") assert(Date.now() < deadline, "the route does not respond");
  await go(tab, `/services/${LIVE}_web?tab=routes`, "Requests are not logged");
  await page.getByRole("link", { name: `Requests of ${HOST}` }).click();
  await button(page, "Follow").click();
  await rows.filter({ hasText: "GET /note" }).first().waitFor();
  await get("/missing");
  await rows.first().getByText("GET /missing").waitFor();
  await checkWithPhone(tab);

  await page.getByLabel("Status").fill("4x");
  await page.keyboard.press("Enter");
  await shows(page, "a class such as 5xx");
  await page.getByLabel("Status").fill("404");
  await page.keyboard.press("Enter");
  await rows.first().getByText("GET /missing").waitFor();
  assert.equal(await rows.filter({ hasText: "200" }).filter({ hasText: "/note" }).count(), 0);
  assert.match(await rows.first().innerText(), new RegExp(`${LIVE}_web\\.1\\s+${commit}`));
  await rows.first().getByRole("link").click();
  await shows(page, MARKUP);
  assert.match(page.url(), /follow=true&status=404&id=/);
  await checkWithPhone(tab);
  await go(tab, `/routes/${HOST}?slower=1h`, "No matching requests");
  await go(tab, "/routes/quiet.localhost", "access-log=false");
  await go(viewer, `/routes/${HOST}`, "Ask an admin for access");
}

async function runsAManualJob(tab: Watcher): Promise<void> {
  await go(tab, "/resources?tab=secrets", `${LIVE}_password`);
  await tab.page
    .getByRole("row")
    .filter({ hasText: `${LIVE}_password` })
    .getByText("generated")
    .waitFor();
  await go(tab, `/services/${LIVE}_reindex`, "Runs only on request · manual job");
  await button(tab.page, "Run now").click();
  await confirm(tab.page, "Run now");
  await tab.page.getByRole("table").getByText("Complete").waitFor();
}

async function backsUp(tab: Watcher): Promise<void> {
  const { page } = tab;
  await go(tab, `/stacks/${LIVE}?tab=volumes`, "No backups of this stack");
  await button(page, `Back up ${LIVE}_data`).click();
  await confirm(page, "Back up");
  await page.getByRole("button", { name: `Restore ${LIVE}_data` }).waitFor();
  await checkWithPhone(tab);
  await skein("exec", `${LIVE}_web`, "sh", "-c", "echo changed >/data/note");
}

async function copiesTheData(tab: Watcher): Promise<void> {
  const { page } = tab;
  const dialog = page.getByRole("dialog");
  const note = () => skein("exec", `${COPY}_web`, "cat", "/data/note");
  await go(tab, "/stacks", LIVE);
  await button(page, "Deploy a file").click();
  await dialog.getByLabel("Stack").fill(COPY);
  await dialog.getByLabel("Compose file").fill(fileOf("copy"));
  await dialog.getByLabel("Message").fill("A rehearsal");
  await dialog.getByLabel("Copy data from").fill(LIVE);
  await dialog.getByLabel("Data as of").selectOption({ index: 1 });
  await dialog.getByLabel("Expires").selectOption("In 2 hours");
  await checkWithPhone(tab);
  await button(dialog, "Preview changes").click();
  await shows(page, `Create volume ${COPY}_data`);
  const plan = await dialog.innerText();
  for (const text of [
    "from the backup of",
    `${COPY}_password`,
    `${COPY}_report`,
    "may send mail",
    HOST,
    "--expires 2h",
  ]) {
    assert(plan.includes(text), `the plan lacks ${text}: ${plan}`);
  }
  await checkWithPhone(tab);
  await confirm(page, "Deploy a file");
  await shows(page, "deployed revision 1");
  await shows(page, `runs on a copy of the data of ${LIVE}`);
  await shows(page, "A rehearsal");
  assert.equal(await note(), "original");

  await button(page, "Copy data").click();
  await button(dialog, "Preview changes").click();
  await shows(page, `Replace volume ${COPY}_data`);
  await checkWithPhone(tab);
  await confirm(page, "Copy data");
  await shows(page, "deployed revision 2");
  await shows(page, "expires at");
  assert.equal(await note(), "changed");
  await checkWithPhone(tab);
  await button(page, `Resume ${COPY}_report`).click();
  await confirm(page, "Resume");
  await button(page, `Resume ${COPY}_report`).waitFor({ state: "detached" });
}

async function renamesAVolume(tab: Watcher): Promise<void> {
  const { page } = tab;
  await go(tab, `/stacks/${COPY}?tab=volumes`, `${COPY}_data`);
  await button(page, `Rename ${COPY}_data`).click();
  await page.getByLabel("New name").fill(`${COPY}_files`);
  await page.keyboard.press("Enter");
  await page.getByRole("dialog").getByRole("alert").waitFor();
  await checkWithPhone(tab);
  await skein("service", "stop", `${COPY}_web`);
  await confirm(page, "Rename");
  await page.getByText(`don't start until they mount it: ${COPY}_web`).waitFor();
}

export async function answersDailyQuestions(admin: Watcher): Promise<void> {
  const [tab, viewer] = [await tabOf("deployer", admin), await tabOf("viewer", admin)];
  const folder = await mkdtemp(join(tmpdir(), "skein-daily-"));
  try {
    const commits = await deployTwoCommits(folder);
    await writeFile(join(folder, "password"), "correct horse");
    await skein("secret", "create", "daily", join(folder, "password"));
    await skein("volume", "repository", "add", "daily", join(folder, "backups"), "--password-secret", "daily");
    await readsTheCommits(tab, commits);
    await findsARequest(tab, commits[1] ?? "", viewer);
    await runsAManualJob(tab);
    await backsUp(tab);
    await copiesTheData(tab);
    await renamesAVolume(tab);
    await skein("stack", "rm", COPY, LIVE);
    await skein("volume", "repository", "rm", "daily");
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
