// A virtual machine in the page. The cluster has two nodes that run machines, and `skein` reaches it as an admin.
// Arguments: a service with one running task of the tests' small guest, and a folder for screenshots.
import assert from "node:assert/strict";
import { launch, newTab, shows, skein } from "./browser";
import { Watcher } from "./checks";

const [service = "", evidence = ""] = process.argv.slice(2);
const task = `${service}.1`;
const browser = await launch();
const page = await newTab(browser);
// The browser resolves only names below `localhost`.
const link = (await skein("dashboard")).replace("//127.0.0.1:", "//skein.localhost:");
const tab = await Watcher.of(page, link);

const button = (name: string) => page.getByRole("button", { name, exact: true });
const follow = (name: string) => page.getByRole("link", { name, exact: true }).first().click();

async function check(name: string): Promise<void> {
  await tab.check();
  for (const colorScheme of ["dark", "light"] as const) {
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: `${evidence}/${name}-${colorScheme}.png` });
  }
  console.log(name);
}

async function showsTheHardware(): Promise<void> {
  await follow("Services");
  await shows(page, /^VM, 1 CPU/);
  await check("services");
  await follow(service);
  await shows(page, /^(KVM|Emulated), 1 CPU/);
  await shows(page, "The image, ");
  await check("service");
  await page.getByRole("row", { name: task }).getByRole("link").first().click();
  await follow("Settings");
  await shows(page, /^(KVM|Emulated), QEMU/);
  await check("node");
  await follow("Services");
  await follow(service);
}

async function usesTheConsole(): Promise<void> {
  await follow(`Console in ${task}`);
  await button("Open").click();
  await shows(page, /guest: /);
  await page.keyboard.type("echo $((6 * 7))nd\n");
  await shows(page, "42nd");
  await check("console");
}

async function usesTheScreen(): Promise<void> {
  const canvas = page.locator(".terminal-frame canvas");
  // The guest reads its own screen's terminal, and repeats on the serial port what was typed.
  await page.keyboard.type('(read -r line </dev/tty1; echo "typed $line") &\n');
  await follow("Screen");
  await button("Open").click();
  await button("Send Ctrl-Alt-Del").waitFor();
  await canvas.click();
  await page.keyboard.type("by the screen\n", { delay: 50 });
  await page.waitForFunction(() => {
    const screen = document.querySelector<HTMLCanvasElement>(".terminal-frame canvas");
    const pixels = screen?.getContext("2d")?.getImageData(0, 0, screen.width, screen.height).data;
    return pixels?.some((value, index) => index % 4 === 0 && value > 0);
  });
  await check("screen");
  await page.keyboard.press("Shift+Tab");
  assert(await button("Send Ctrl-Alt-Del").evaluate((element) => element === document.activeElement));
  await follow("Console");
  await button("Open").click();
  await shows(page, "typed by the screen");
}

async function migrates(): Promise<void> {
  await page.getByLabel("Tabs").getByRole("link", { name: "Overview" }).click();
  await button(`Migrate ${task}`).click();
  await shows(page, "The VM will keep running");
  await check("plan");
  await button("Migrate").click();
  await shows(page, "Closing this dialog");
  await check("progress");
  await shows(page, /paused for [\d,.]+ ms/);
  await check("migrated");
  await button("Close").click();
  await follow("Volumes");
  await follow("Jobs");
  await shows(page, `Migration ${task}`);
  await check("jobs");
}

try {
  await page.goto(link);
  for (const step of [showsTheHardware, usesTheConsole, usesTheScreen, migrates]) await step();
} catch (failure) {
  await page.screenshot({ path: `${evidence}/failure.png`, fullPage: true });
  throw failure;
} finally {
  await browser.close();
}
