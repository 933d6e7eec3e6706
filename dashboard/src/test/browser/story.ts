// The page as its users meet it, on the local cluster of ChaosStoryTest. The story leaves m1 dead.
// Arguments: an image of busybox, the address at which the nodes reach this machine, and a folder for the screenshots of a failure.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text as bodyOf } from "node:stream/consumers";
import type { Locator, Page } from "playwright-core";
import { launch, PATIENCE_MS, shows, skein } from "./browser";
import type { Watcher } from "./checks";
import { answersDailyQuestions } from "./daily";
import { editsAsEachRole } from "./edits";
import { logsACommandIn } from "./login";
import { deploysAPastedFile, restoresABackup, stopsStartsAndRunsAJob } from "./paste";
import { signsInAtTheProvider } from "./signOn";
import { button, go, openIn, visit } from "./tabs";
import {
  acceptsThePreviewedLoss,
  backsUpOneOfTwoReplicas,
  marksTheFailedFile,
  refusesOutdatedDialogs,
  removesAStackWithItsData,
  rollsBackOnceFromTwoTabs,
} from "./undo";

const MARKUP = "<img class=markup src=x onerror=alert(1)>";
const WEB = "/services/shop_web";
const [image = "", host = "", evidence = ""] = process.argv.slice(2);

const open = (link: string): Promise<Watcher> => openIn(browser, link);

async function act(page: Page, label: string): Promise<void> {
  await button(page, label).click();
  await button(page.getByRole("dialog"), label).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

async function fillCluster(): Promise<void> {
  Object.assign(process.env, { IMAGE: image, MARKUP });
  await skein("stack", "deploy", "--detach", "--compose-file", "src/test/browser/story.yaml", "shop");
  await skein("service", "create", "--detach", "--name", "broken", "--restart-condition", "none", image, MARKUP);
  await skein("stack", "deploy", "--detach", "--compose-file", "src/test/browser/crashing.yaml", "mill");
  await skein("node", "update", "--label-add", `note=node ${MARKUP}`, "w1");
  await skein("user", "create", "--role", "viewer", "vera");
}

async function logsInOnceByALink(): Promise<Watcher> {
  const link = await skein("dashboard");
  const tab = await open(link);
  await shows(tab.page, "Managers reachable");
  assert.equal(new URL(tab.page.url()).hash, "#/");
  const cookies = await tab.page.context().cookies();
  assert.deepEqual(
    cookies.map(({ httpOnly, sameSite }) => ({ httpOnly, sameSite })),
    [{ httpOnly: true, sameSite: "Strict" }],
  );

  await tab.page.goto(link);
  await tab.page.getByText("Your previous session is still active").waitFor();

  const second = await open(link);
  await shows(second.page, "Log in to Skein");
  assert.match(await second.page.getByRole("alert").innerText(), /used/);
  assert.deepEqual(await second.page.context().cookies(), []);
  await second.check();
  await second.page.close();
  return tab;
}

async function scalesByKeyboardAlone(tab: Watcher): Promise<void> {
  const { page } = tab;
  const hasFocus = (target: Locator) => target.evaluate((element) => element === document.activeElement);
  const choose = async (target: Locator): Promise<void> => {
    for (let presses = 0; !(await hasFocus(target)); presses++) {
      assert(presses < 100, `the Tab key does not reach ${target}`);
      await page.keyboard.press("Tab");
    }
    await page.keyboard.press("Enter");
  };
  await choose(page.getByRole("navigation").getByRole("link", { name: "Services" }));
  await choose(page.getByRole("table").getByRole("link", { name: "shop_web" }));
  await shows(page, "1 of 1 task running");
  await choose(button(page, "Scale"));
  assert(await hasFocus(page.getByLabel("Replicas")), "the dialog does not take the focus");
  await page.keyboard.press("ArrowUp");
  await shows(page, "skein service scale shop_web=2");
  await tab.check();
  await page.keyboard.press("Enter");
  await page.getByRole("dialog").waitFor({ state: "detached" });
  assert(await hasFocus(button(page, "Scale")), "the focus does not return to the button");
  await shows(page, "2 of 2 tasks running");
  assert.equal(await skein("service", "inspect", "--format", "{{.Spec.Mode.Replicated.Replicas}}", "shop_web"), "2");
}

/** The canary holds the rollout halfway, so that no speed of the machine can hide it. */
async function watchesARollout(tab: Watcher): Promise<void> {
  const { page } = tab;
  await act(page, "Restart");
  await page
    .locator(".progress")
    .filter({ hasText: /Canary\s*1 of 2 tasks/ })
    .waitFor();
  await shows(page, "outdated spec");
  await tab.check();
  await visit(tab, "/", "Running deployments");
  await page.locator(".progress").getByRole("link", { name: "shop_web" }).click();
  await act(page, "Promote");
  await page
    .locator(".progress")
    .filter({ hasText: /Completed\s*2 of 2 tasks/ })
    .waitFor();
  await page.getByText("outdated spec").waitFor({ state: "detached" });
}

async function readsAndSearchesTheLog(tab: Watcher): Promise<void> {
  const { page } = tab;
  const log = page.getByRole("log");
  await visit(tab, `${WEB}?tab=logs`, `log ${MARKUP}`);
  await skein("exec", "shop_web.2", "sh", "-c", "echo a late needle >/proc/1/fd/1");
  await log.getByText("a late needle").waitFor();
  await page.getByLabel("Pattern").fill("NEEDLE");
  await page.getByLabel("Since").fill("2020-01-02T03:04");
  await button(page, "Search").click();
  await log.locator("mark").waitFor();
  assert.match(await log.innerText(), /^[^a-z]+shop_web\.2\s+a late needle\s*$/);
  assert.match(page.url(), /search=NEEDLE&since=\d+/);
  const [file] = await Promise.all([page.waitForEvent("download"), button(page, "Download").click()]);
  assert.match(await readFile(await file.path(), "utf8"), /^\S+Z shop_web\.2\S* a late needle\n$/);
  await tab.check();

  await page.getByLabel("Tabs").getByRole("link", { name: "Logs" }).click();
  await log.getByText("ready").first().waitFor();
  assert.equal(await page.getByLabel("Pattern").inputValue(), "");
  await page.getByLabel("Pattern").fill("needle");
  await button(page, "Search").click();
  await log.locator("mark").waitFor();
  await page.getByLabel("Tabs").getByRole("link", { name: "Logs" }).click();
  await log.getByText("ready").first().waitFor();
  assert.equal(await page.getByLabel("Pattern").inputValue(), "");
}

async function usesTheTerminal(tab: Watcher): Promise<void> {
  const { page } = tab;
  await page.getByRole("link", { name: "Terminal", exact: true }).click();
  await button(page, "Open").click();
  await shows(page, "/ #");
  await page.keyboard.type("echo $((6 * 7)) $PASSWORD\n");
  await shows(page, "42 hunter2");
  await tab.check();
  await page.keyboard.type("exit 3\n");
  await shows(page, "exited with code 3");
}

async function typesIntoTheSelectedReplica(tab: Watcher): Promise<void> {
  const { page } = tab;
  await skein("exec", "shop_web.2", "sh", "-c", "echo the second replica >/which");
  await go(tab, WEB, "Recent events");
  await go(tab, `${WEB}?tab=terminal`, "Choose a task");
  await button(page, "Open").click();
  await shows(page, "/ #");
  await page.getByLabel("Task").selectOption("shop_web.2");
  await page.locator(".terminal-frame").waitFor({ state: "detached" });
  await button(page, "Open").click();
  await shows(page, "/ #");
  await page.keyboard.type("cat /which\n");
  await shows(page, "the second replica");
}

async function fitsAPhone(tab: Watcher): Promise<void> {
  const { page } = tab;
  const desktop = page.viewportSize();
  assert(desktop);
  await skein("user", "create", "--role", "deployer", "--stack", "a-stack-with-a-long-name", "pat");
  await skein("token", "create", "--description", "deployments from the main branch", "pat");
  await page.setViewportSize({ width: 390, height: 800 });
  const screens = {
    "/volumes": "shop_web.1",
    "/volumes?tab=jobs": "Backup",
    "/users": "a-stack-with-a-long-name",
    "/users?tab=tokens": "deployments from the main branch",
  };
  for (const [place, text] of Object.entries(screens)) {
    await visit(tab, place, text);
    const hidden = await page.locator(".table").evaluate((table) => table.scrollWidth - table.clientWidth);
    assert.equal(hidden, 0, `a part of the table of ${place} is cut off`);
  }
  await page.setViewportSize(desktop);
}

async function namesMissingAuditRecords(tab: Watcher): Promise<void> {
  const notice = tab.page.getByRole("alert").filter({ hasText: "records of worker w1 are missing" });
  await skein("dev", "kill", "w1");
  try {
    await go(tab, "/audit", "Audit log");
    await notice.waitFor();
  } finally {
    await skein("dev", "start", "w1");
  }
  await notice.waitFor({ state: "detached" });
}

async function showsMarkupAsText(tab: Watcher): Promise<void> {
  await visit(tab, `${WEB}?tab=settings`, `label ${MARKUP}`);
  await shows(tab.page, /^\/data: source shop_data, .*labels com\.docker\.stack\.namespace=shop/);
  await visit(tab, "/nodes/w1?tab=settings", `node ${MARKUP}`);
  await visit(tab, "/services/broken", MARKUP);
  // No service can have such a name, but a link can.
  await assert.rejects(skein("service", "create", "--detach", "--name", MARKUP, image), /name/);
  await visit(tab, `/services/${encodeURIComponent(MARKUP)}`, "It may have been removed");
  assert.equal(await tab.page.getByRole("heading", { level: 1 }).innerText(), MARKUP);
}

async function readsACauseOnce(tab: Watcher): Promise<void> {
  const { page } = tab;
  await visit(tab, "/stacks/mill", "Last log lines of mill_wheel.1");
  await shows(page, `jammed ${MARKUP}`);
  await page.getByRole("table").getByRole("link", { name: "mill_wheel" }).waitFor();
  assert.equal((await page.locator("main").innerText()).match(/exit \(37\)/g)?.length, 1);
  assert.equal(await button(page, "Roll back").count(), 0);
}

async function readsTheWeakPoints(tab: Watcher): Promise<void> {
  const { page } = tab;
  const card = page.locator("section", { hasText: "Single points of failure" });
  await go(tab, "/stacks/shop", "only copy of the volume shop_data");
  await card.getByText("standby: !override {every: 30s, failover: true}").waitFor();
  await card.getByText("Safe only if shop_web is not clustered software").waitFor();
  await card.getByText("skein chaos drill shop").waitFor();
  for (const fold of await card.locator("summary").all()) await fold.click();
  await shows(page, "nobody is told when this stack fails");
}

async function addsAChannelAndMutes(tab: Watcher): Promise<void> {
  const { page } = tab;
  const dialog = page.getByRole("dialog");
  const bodies: string[] = [];
  const receiver = createServer(async (request, response) => {
    bodies.push(await bodyOf(request));
    response.end();
  });
  await once(receiver.listen(0, host).unref(), "listening");
  const confirm = async (label: string, subject = ""): Promise<void> => {
    await button(page, `${label} ${subject}`.trim()).click();
    await button(dialog, label).click();
  };
  await visit(tab, "/alerts", "Alert notifications are not set up");
  await button(page, "Add a channel").click();
  await dialog.getByLabel("Name").fill("chat");
  await dialog.getByLabel("URL").fill(`http://${host}:${(receiver.address() as AddressInfo).port}/s3cret`);
  await dialog.getByLabel("Deployments").selectOption({ index: 1 });
  await button(dialog, "Add a channel").click();
  await shows(page, "announces deployments");
  await confirm("Test", "chat");
  await shows(page, "The test message was delivered");
  assert(bodies.some((body) => JSON.parse(body).Test));
  await button(dialog, "Close").click();
  await confirm("Mute", "replicas-failing/mill_wheel");
  await shows(page, "muted until");
  await dialog.waitFor({ state: "detached" });
  await tab.check();
  assert.doesNotMatch(await page.content(), /s3cret/);
  await confirm("Unmute", "replicas-failing/mill_wheel");
  await button(page, "Mute replicas-failing/mill_wheel").waitFor();
  await confirm("Remove", "chat");
  await shows(page, "Alert notifications are not set up");
  receiver.close().closeAllConnections();
}

async function visitsTheOtherScreens(tab: Watcher): Promise<void> {
  const screens = {
    "/stacks": "shop",
    "/stacks/shop": "Recent events",
    "/stacks/shop?tab=tasks": "shop_web.2",
    "/stacks/shop?tab=logs": "a late needle",
    "/stacks/shop?tab=revisions": "Changes in revision 1",
    "/stacks/shop?tab=routes": "shop.localhost",
    "/services": "broken",
    [`${WEB}?tab=routes`]: "shop.localhost",
    "/routes": "shop.localhost",
    "/volumes": "shop_data",
    "/volumes?tab=jobs": "No recent volume moves",
    "/capacity?history=10s": "After consolidation",
    "/capacity?tab=services": "shop_web",
    "/capacity?tab=nodes": "Equivalent VM size",
    "/resources": "shop_default",
    "/resources?tab=volumes": "shop_data",
    "/resources?tab=configs": "shop_settings",
    "/resources?tab=secrets": "shop_key",
    "/users?tab=tokens": "Expires",
    "/users": "vera",
    "/audit": "shop_web",
    "/exercises": "The leader dies",
    "/nodes": "Version",
    "/nodes/w1": "Recent events",
  };
  for (const [place, text] of Object.entries(screens)) await visit(tab, place, text);
  await button(tab.page, "Drain").click();
  await shows(tab.page, "Drain w1?");
  await tab.check();
  await tab.page.keyboard.press("Escape");
}

async function removesOnlyAfterTheNameIsTyped(tab: Watcher): Promise<void> {
  const { page } = tab;
  const dialog = page.getByRole("dialog");
  await visit(tab, "/services/broken", "Recent events");
  await button(page, "Remove").click();
  assert(await button(dialog, "Remove").isDisabled(), "the dialog does not wait for the name");
  await dialog.getByLabel("Type broken to confirm").fill("broken");
  await button(dialog, "Remove").click();
  await page.getByRole("heading", { name: "Services", level: 1 }).waitFor();
  await shows(page, "shop_web");
  await page.getByRole("table").getByRole("link", { name: "broken" }).waitFor({ state: "detached" });
}

async function refusesAViewer(): Promise<void> {
  const tab = await open(await skein("dashboard", "--user", "vera"));
  const { page } = tab;
  await shows(page, "Managers reachable");
  assert.equal(await page.getByRole("link", { name: "Users" }).count(), 0);
  await visit(tab, `${WEB}?tab=settings`, "PASSWORD");
  assert.doesNotMatch(await page.content(), /hunter2/);
  assert.equal(await button(page, "Scale").count(), 0);

  // The manager also refuses what the page does not offer.
  await visit(tab, `${WEB}?tab=logs`, "Ask an admin for access");
  await visit(tab, `${WEB}?tab=terminal`, "Choose a task");
  await button(page, "Open").click();
  assert.match(await page.getByRole("alert").innerText(), /needs the role deployer/);

  await skein("user", "rm", "vera");
  await shows(page, "Log in to Skein");
  await tab.check();
  await page.close();
}

/** Repeats a command that an election may thwart. */
async function insist(...words: string[]): Promise<string> {
  const deadline = performance.now() + PATIENCE_MS;
  for (;;) {
    try {
      return await skein(...words);
    } catch (failure) {
      if (performance.now() > deadline) throw failure;
    }
  }
}

async function outlivesTheLeader(tab: Watcher): Promise<void> {
  const { page } = tab;
  // On a busy machine, another manager may win the election that a hand-over begins.
  await insist("node", "lead", "m1");
  await page.getByLabel("Screens").getByRole("link", { name: "Overview" }).click();
  await shows(page, "m1 is the leader");
  // The notice may last only a moment.
  const seen = await page.evaluateHandle(() => {
    const record = { wasStale: false };
    new MutationObserver(() => {
      record.wasStale ||= document.querySelector("[role=alert]")?.textContent?.includes("This data is stale") ?? false;
    }).observe(document.body, { childList: true, subtree: true });
    return record;
  });
  await skein("dev", "kill", "m1");
  await shows(page, /m[23] is the leader/);
  await page.getByText("This data is stale").first().waitFor({ state: "detached" });
  assert((await seen.jsonValue()).wasStale, "the page did not say that its data was stale");
  await shows(page, /Managers reachable\s*2 of 3/);
  await tab.check();
}

/** The link is made without a leader, so its session must be traded when the leader returns. */
async function outlivesTheQuorum(): Promise<void> {
  await skein("dev", "kill", "m3");
  const tab = await open(await insist("dashboard"));
  await shows(tab.page, "This data may be outdated");
  await shows(tab.page, "shop_web");
  await shows(tab.page, "--force-new-cluster");
  await tab.check();
  await skein("dev", "start", "m3");
  await shows(tab.page, /m[23] is the leader/);
}

/** Only a run that passes prints what its steps cost, so that a report of a failure begins with the cause. */
const times: string[] = [];

async function step<T>(name: string, run: () => Promise<T>): Promise<T> {
  const began = performance.now();
  try {
    return await run();
  } catch (failure) {
    console.error(`${name} has failed after ${Math.round(performance.now() - began)} ms: ${String(failure)}`);
    throw failure;
  } finally {
    times.push(`${name}: ${Math.round(performance.now() - began)} ms`);
  }
}

// Chromium's start takes the disk and the processors, which may cost the leader its office in the middle of a command.
await step(fillCluster.name, fillCluster);
const manager = await skein("node", "inspect", "--format", "{{.Status.Addr}}", "m1");
const browser = await step(launch.name, () => launch(host, manager));
try {
  const tab = await step(logsInOnceByALink.name, logsInOnceByALink);
  const steps = [
    scalesByKeyboardAlone,
    watchesARollout,
    readsAndSearchesTheLog,
    usesTheTerminal,
    typesIntoTheSelectedReplica,
    showsMarkupAsText,
    readsACauseOnce,
    readsTheWeakPoints,
    addsAChannelAndMutes,
    visitsTheOtherScreens,
    function logsInACommand() {
      return logsACommandIn(browser, manager);
    },
    removesOnlyAfterTheNameIsTyped,
    editsAsEachRole,
    deploysAPastedFile,
    stopsStartsAndRunsAJob,
    restoresABackup,
    rollsBackOnceFromTwoTabs,
    marksTheFailedFile,
    refusesOutdatedDialogs,
    acceptsThePreviewedLoss,
    backsUpOneOfTwoReplicas,
    fitsAPhone,
    removesAStackWithItsData,
    answersDailyQuestions,
    refusesAViewer,
    function signsOn() {
      return signsInAtTheProvider(tab, host);
    },
    namesMissingAuditRecords,
    outlivesTheLeader,
    outlivesTheQuorum,
  ];
  for (const each of steps) await step(each.name, () => each(tab));
  console.log(times.join("\n"));
} catch (failure) {
  for (const [index, page] of browser
    .contexts()
    .flatMap((context) => context.pages())
    .entries()) {
    const path = `${evidence}/tab-${index + 1}.png`;
    await page.screenshot({ path, fullPage: true }).then(() => console.error(`See ${path}`), console.error);
    await page.innerText("body").then((text) => console.error(text.replace(/\s+/g, " ").slice(0, 600)), console.error);
  }
  throw failure;
} finally {
  await browser.close();
}
