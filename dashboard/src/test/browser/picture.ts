// Fills the local cluster of dashboard/picture, calls its services, and takes a picture of the overview.
// Arguments: the minutes of traffic, and the picture's file.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { setTimeout } from "node:timers/promises";
import { launch, loaded, newTab, shows, skein } from "./browser";

const BYTES_MAX = 200_000;
/** Lets the load of starting the tasks and the browser scroll out of the charts. */
const SETTLE_MS = 45_000;
const [minutes = "", path = ""] = process.argv.slice(2);

/** Sends between 10 and 50 requests a second, in slow waves. */
async function call(address: string, until: AbortSignal): Promise<void> {
  for (let second = 0; !until.aborted; second++) {
    const rate = Math.round(30 + 14 * Math.sin(second / 50) + 6 * Math.sin(second / 13));
    const requests = Array.from({ length: rate }, (_, index) =>
      fetch(`http://${address}:${index % 3 ? 8080 : 8081}/`).then((response) => response.text()),
    );
    await Promise.all([...requests, setTimeout(1000)]);
  }
}

async function photograph(): Promise<Buffer> {
  // Loading the dashboard keeps the CPUs busy, which every node would report in the picture.
  const page = await newTab(browser);
  await page.goto(await skein("dashboard", "--user", "alice"));
  if (Number(minutes) < 15) await page.getByRole("link", { name: "5 min", exact: true }).click();
  await page.mouse.move(0, 0);
  await setTimeout(SETTLE_MS + Number(minutes) * 60_000);
  await page.locator("figure", { hasText: "Requests" }).locator("canvas").waitFor();
  await loaded(page);
  await shows(page, /^No problems detected$/);
  await page.locator(".meter .degraded").first().waitFor({ state: "detached" });
  return page.screenshot();
}

const browser = await launch();
try {
  await skein("stack", "deploy", "--compose-file", "src/test/browser/picture.yaml", "shop");
  await skein("user", "create", "--role", "admin", "alice");
  const address = await skein("node", "inspect", "--format", "{{.Status.Addr}}", "w1");
  console.log(`Calling the services for ${minutes} min, plus ${SETTLE_MS / 1000} s to settle.`);
  const traffic = new AbortController();
  const [picture] = await Promise.all([photograph().finally(() => traffic.abort()), call(address, traffic.signal)]);
  assert(picture.length < BYTES_MAX, `the picture has ${picture.length} bytes, which is too much for the README`);
  await writeFile(path, picture);
} finally {
  await browser.close();
}
