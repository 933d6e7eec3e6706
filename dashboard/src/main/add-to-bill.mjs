// Adds the libraries in the dashboard to the bill of materials, which Maven writes without them.
// Usage: node dashboard/src/main/add-to-bill.mjs BILL_OF_MATERIALS
import { readFile, writeFile } from "node:fs/promises";

const read = async (path) => JSON.parse(await readFile(path, "utf8"));
const bill = await read(process.argv[2]);
const libraries = await read("dashboard/target/libraries.json");
bill.components.push(...libraries);
bill.dependencies.find(({ ref }) => ref.includes("/skein-dashboard@")).dependsOn = libraries.map(({ purl }) => purl);
await writeFile(process.argv[2], `${JSON.stringify(bill, null, 2)}\n`);
