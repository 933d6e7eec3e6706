// The browser's part of `bench/run dashboard`: page.mjs SERVICE EMPTY_SOCKET LARGE_SOCKET
import { request } from "node:http";
import { createRequire } from "node:module";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const { chromium } = createRequire(new URL("../../dashboard/", import.meta.url))("playwright-core");
const [service, ...sockets] = process.argv.slice(2);
const WARM_UPS = 2;
const LOADS = 9;
const CHANGES = 16;

const print = (what, figure) => console.log(what.padEnd(48), figure);
const median = (values) => values.toSorted((a, b) => a - b)[(values.length - 1) >> 1];

async function post(socketPath, path, body) {
  const answer = await new Promise((resolve, reject) =>
    request({ socketPath, path, method: "POST" }, resolve).on("error", reject).end(JSON.stringify(body)),
  );
  const value = await json(answer);
  if (answer.statusCode >= 300) throw new Error(value.message);
  return value;
}

/** Runs in the page. `shown` gives the time at the end of the first frame that has the element with the text. */
function observe() {
  window.shown = (selector, text = "") =>
    new Promise((resolve) => {
      new MutationObserver((_, observer) => {
        if (!document.querySelector(selector)?.textContent.includes(text)) return;
        observer.disconnect();
        requestAnimationFrame(() => setTimeout(() => resolve(Date.now())));
      }).observe(document, { subtree: true, childList: true, characterData: true });
    });
  window.parts = Promise.all([".nodes", ".charts canvas", ".columns > :last-child .rows"].map((each) => shown(each)));
}

/** Opens a tab with an empty cache. */
async function open(storageState) {
  const page = await browser.newPage({ storageState, viewport: { width: 1360, height: 860 } });
  await page.addInitScript(observe);
  return page;
}

async function logIn(socket) {
  const link = new URL((await post(socket, "/skein/v1/dashboard/link")).URL);
  const page = await open();
  await page.goto(link.href);
  await page.locator(".charts canvas").first().waitFor({ timeout: 60_000 });
  const state = await page.context().storageState();
  await page.close();
  return { url: link.origin, state, loads: [] };
}

async function load({ url, state }) {
  const page = await open(state);
  let data = 0;
  page.on("websocket", (socket) => socket.on("framereceived", ({ payload }) => (data += Buffer.byteLength(payload))));
  await sleep(300);
  await page.goto(url);
  const figures = await page.evaluate(async () => {
    const [first, charts, doctor] = (await parts).map((time) => time - performance.timeOrigin);
    const scripts = performance.getEntriesByType("resource").filter(({ name }) => name.endsWith(".js"));
    const sum = (size) => scripts.reduce((bytes, each) => bytes + each[size], 0);
    return { first, charts, doctor, script: sum("decodedBodySize"), sent: sum("encodedBodySize") };
  });
  await page.close();
  return { ...figures, data };
}

/** Scales the service up and down, at intervals that keep no step with the manager's. */
async function change({ url, state }, screen, selector, textOf) {
  const page = await open(state);
  await page.goto(`${url}/#/${screen}`);
  await page.locator(selector).first().waitFor();
  const times = [];
  for (let i = 0; i < CHANGES; i++) {
    await sleep(700 + ((137 * i) % 400));
    const Replicas = i % 2 ? 10 : 11;
    await page.evaluate((wanted) => void (window.change = shown(...wanted)), [selector, textOf(Replicas)]);
    await post(sockets[1], `/skein/v1/services/${service}/change`, { Replicas });
    const acknowledged = Date.now();
    times.push((await page.evaluate(() => change)) - acknowledged);
  }
  await page.close();
  return `median ${median(times)} ms, max ${Math.max(...times)} ms of ${times.length}`;
}

const browser = await chromium.launch({
  executablePath: "/usr/bin/chromium",
  args: ["--disable-background-networking", "--disable-component-update", "--disable-sync", "--no-first-run"],
});
try {
  const empty = await logIn(sockets[0]);
  const large = await logIn(sockets[1]);
  for (let i = 0; i < WARM_UPS + LOADS; i++) {
    for (const cluster of [empty, large]) cluster.loads.push(await load(cluster));
  }
  const of = ({ loads }, figure) => median(loads.slice(WARM_UPS).map((each) => each[figure]));
  const kB = (figure) => `${Math.round(of(large, figure) / 1000)} KB`;
  print("first screen: script", `${kB("script")}, sent as ${kB("sent")}`);
  print("first screen: data", kB("data"));
  for (const [figure, what] of Object.entries({ first: "verdict and nodes", charts: "charts", doctor: "doctor" })) {
    const [small, big] = [of(empty, figure), of(large, figure)];
    const ratio = (big / small).toFixed(2);
    print(`first screen shows: ${what}`, `${big.toFixed()} ms, empty cluster ${small.toFixed()} ms: ${ratio} x`);
  }
  const wanted = (replicas) => `of ${(9990 + replicas).toLocaleString("en")}`;
  print("a change shows: overview", await change(large, "", ".figures small", wanted));
  print("a change shows: services", await change(large, "services", "tbody td.number", (replicas) => `/${replicas}`));
} finally {
  await browser.close();
}
