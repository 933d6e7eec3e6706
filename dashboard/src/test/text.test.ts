import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { href, placeOf } from "../main/web/router";
import { bytes, command, cpu, sentence, tokenIn } from "../main/web/text/format";
import { LINE_CHARS_MAX, logReader } from "../main/web/text/logLines";
import { grouped, stopsRoute } from "../main/web/text/problems";
import { prose, repairParts, repeats, settingOf } from "../main/web/text/prose";

const PREFIX = "2026-01-02T03:04:05.678Z com.docker.swarm.task.id=t,com.docker.swarm.task.name=a%2Cb.1 ";
const HARD_CHARACTERS = [..."a '\"\\$`;&|*?#%/=+~<>(){}!ü日🙂"];

/** A function that returns whole numbers below its argument, the same ones in every run. */
function seeded(seed) {
  let state = seed;
  return (bound) => {
    state = (state * 48271) % 2147483647;
    return state % bound;
  };
}

const wordOf = (random) =>
  Array.from({ length: 1 + random(8) }, () => HARD_CHARACTERS[random(HARD_CHARACTERS.length)]).join("");

function frame(stream, payload) {
  const header = Buffer.from([stream, 0, 0, 0, 0, 0, 0, 0]);
  header.writeUInt32BE(Buffer.byteLength(payload), 4);
  return Buffer.concat([header, Buffer.from(payload)]);
}

function read(frames, pieceBytes = () => 1 << 20) {
  const found = { lines: [], notices: [] };
  const take = logReader({ line: (line) => found.lines.push(line), notice: (text) => found.notices.push(text) });
  for (let rest = Buffer.concat(frames); rest.length > 0;) {
    const size = pieceBytes();
    take(rest.subarray(0, size));
    rest = rest.subarray(size);
  }
  return found;
}

test("log lines are the same however the stream and the lines are cut", () => {
  const random = seeded(1);
  for (let round = 0; round < 200; round++) {
    const texts = Array.from({ length: 5 }, () => wordOf(random));
    const frames = texts.flatMap((text) => {
      const line = Buffer.from(`${PREFIX}${text}\n`);
      const cut = PREFIX.length + random(line.length - PREFIX.length);
      return [frame(2, line.subarray(0, cut)), frame(4, "a notice"), frame(2, line.subarray(cut))];
    });
    const { lines, notices } = read(frames, () => 1 + random(40));
    assert.deepEqual(
      lines,
      texts.map((text) => ({ time: 1767323045678, task: "a,b.1", isStderr: true, text })),
    );
    assert.equal(notices.length, 5);
  }
});

test("a log line loses its colours, shows its control characters, and says what was cut", () => {
  const long = "x".repeat(LINE_CHARS_MAX);
  const { lines } = read([
    frame(1, `${PREFIX}\x1b[31mred\x1b[0m\t\x07\u202e<b>\r\n`),
    frame(1, PREFIX + long),
    frame(1, "yyy\n"),
  ]);
  assert.deepEqual(
    lines.map(({ text }) => text),
    ["red\t\\u0007\\u202e<b>", `${long} … (3 more characters)`],
  );
});

test("a shell splits a command into the words that it was made of", () => {
  const random = seeded(2);
  const words = ["", ...Array.from({ length: 300 }, () => wordOf(random))];
  const printed = execFileSync("sh", ["-c", `skein() { printf '%s\\n' "$@"; }; ${command(...words)}`], {
    encoding: "utf8",
  });
  assert.deepEqual(printed.split("\n").slice(0, -1), words);
  assert.equal(command("service", "scale", false, "web=5"), "skein service scale web=5");
});

test("names and searches survive the URL, and a mistyped URL is still a place", () => {
  const random = seeded(3);
  for (let round = 0; round < 300; round++) {
    const [name, search] = [wordOf(random), wordOf(random)];
    const { parts, query } = placeOf(new URL(href(["services", name], { search, offset: 0 }), "http://localhost").hash);
    assert.deepEqual([parts, [...query]], [["services", name], [["search", search]]]);
  }
  assert.deepEqual(placeOf("#/services/%zz").parts, ["services", "%zz"]);
});

test("sizes have three digits, and a sentence keeps the case of a name", () => {
  assert.deepEqual([0, 999, 1000, 1536, 2 ** 30].map(bytes), ["0 B", "999 B", "0.977 KiB", "1.5 KiB", "1 GiB"]);
  assert.deepEqual(["no leader", "web is down.", ""].map(sentence), ["No leader.", "web is down.", ""]);
});

test("a few CPUs are a percentage, and many are counted", () => {
  assert.deepEqual([0.1234, 9.5, 10, 100.26].map(cpu), ["12.3%", "950%", "10 CPUs", "100 CPUs"]);
});

test("a pasted token is found in what people copy along with it", () => {
  const token = `skein_${"a1".repeat(12)}z_${"0f".repeat(32)}.W3_m-4`;
  for (const around of [' "T" ', "export SKEIN_TOKEN='T'", "Bearer T", "http://skein_1.localhost:7080/#code=T"]) {
    assert.equal(tokenIn(around.replace(/T(?![A-Z])/, token)), token);
  }
  assert.equal(tokenIn("nonsense"), "nonsense");
});

test("sentences have short digests and local times, and their commands stay exact", () => {
  process.env.TZ = "Asia/Tokyo";
  const image = `web@sha256:${"ab".repeat(32)}`;
  assert.equal(
    prose(`${image} failed at 2026-01-02T23:04:05.678Z, and 2026-01-02 03:04 UTC.`),
    "web@sha256:abababababab failed at 2026-01-03 08:04:05, and 2026-01-02 12:04:00.",
  );
  assert.equal(prose("2026-13-45T00:00:00Z"), "2026-13-45T00:00:00Z");
  assert.deepEqual(repairParts(`Push "${image}", or run "skein image rm ${image}".`), [
    'Push "web@sha256:abababababab", or run ',
    `skein image rm ${image}`,
    ".",
  ]);
});

test("a message repeats a cause that has its error", () => {
  const causes = ["Task web.1 has failed: no such file."];
  assert(repeats("lost a task on w1: exec: no such file", causes));
  assert(!repeats("lost a task on w1: exit code 3", causes));
  assert(!repeats("", causes));
});

test("a setting's keys stay whole", () => {
  const steps = ["TaskTemplate", "ContainerSpec", "Mounts", "[/a].b]", "VolumeOptions", "Labels", "[myKey.x[0]]"];
  assert.equal(settingOf(steps), "Mounts › /a].b › Volume options › Labels › myKey.x[0]");
});

test("each problem is shown once, under its first cause", () => {
  const causes = { route: "web", web: "node", node: "", alone: "unseen", a: "b", b: "a" };
  const groups = grouped(Object.entries(causes).map(([ID, CausedBy]) => ({ ID, CausedBy })));
  assert.deepEqual(
    groups.map(({ cause, consequences }) => [cause, ...consequences].map(({ ID }) => ID).join(" ")),
    ["node route web", "alone", "a", "b"],
  );
});

test("a route does not fail with one node's proxy", () => {
  const proxy = { Condition: "failing", Kind: "node" };
  assert(!stopsRoute([proxy, { Condition: "degraded", Kind: "route" }]));
  assert(stopsRoute([proxy, { Condition: "failing", Kind: "route" }]));
});
