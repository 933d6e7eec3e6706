// Writes the page's files, and the licences of the libraries in them, to target/classes.
import { copyFile, mkdir, readFile, writeFile } from "node:fs/promises";
import { build } from "esbuild";

const sources = "src/main/web";
const classes = "target/classes";
const outdir = `${classes}/dev/skein/dashboard`;

const { metafile } = await build({
  entryPoints: { app: `${sources}/main.tsx` },
  outdir,
  chunkNames: "[name]-[hash]",
  bundle: true,
  splitting: true,
  minify: true,
  format: "esm",
  target: ["chrome123", "firefox120", "safari17.5"],
  legalComments: "none",
  metafile: true,
  logLevel: "warning",
});
for (const name of ["index.html", "icon.svg"]) await copyFile(`${sources}/${name}`, `${outdir}/${name}`);

const libraries = Object.keys(metafile.inputs).flatMap(
  (path) => /^node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? [],
);
const licences = { "@novnc/novnc": ["LICENSE.txt", "AUTHORS", "docs/LICENSE.MPL-2.0", "vendor/pako/LICENSE"] };
const components = [];
let notice = "";
for (const directory of [...new Set(libraries)].sort()) {
  const { name, version, license } = JSON.parse(await readFile(`${directory}/package.json`, "utf8"));
  const purl = `pkg:npm/${name.replace("@", "%40")}@${version}`;
  components.push({ type: "library", "bom-ref": purl, name, version, purl, licenses: [{ license: { id: license } }] });
  notice += `${purl}\n\n`;
  for (const file of licences[name] ?? ["LICENSE"]) notice += `${await readFile(`${directory}/${file}`, "utf8")}\n`;
}
await mkdir(`${classes}/META-INF`, { recursive: true });
await writeFile(`${classes}/META-INF/NOTICE`, notice);
await writeFile("target/libraries.json", JSON.stringify(components));
