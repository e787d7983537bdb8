/**
 * Which commands of npm start a build, in a package that has only the `prepare` script.
 *
 * @module-tag extended
 */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROOT } from "../../../scripts/run-program.mjs";
import { createDirectory, run } from "../harness/index.ts";

const COMMIT = "git init -q; git add .; git -c user.name=a -c user.email=a@example.com commit -qma";

test.for([
  ["npm install; npm ci", 0],
  ["npm pack", 1],
  ["mkdir dist; npm pack --ignore-scripts", 0],
  [`${COMMIT}; npm pack "git+file://$PWD"`, 1],
  ["cd ..; echo {} >package.json; npm install ./clone", 1],
] as const)("%s: %i builds", async ([command, count]) => {
  const directory = createDirectory();
  const [clone, log] = [join(directory, "clone"), join(directory, "builds")];
  mkdirSync(join(clone, "src"), { recursive: true });
  writeFileSync(join(clone, "src/index.ts"), "");
  for (const path of ["scripts/build-as-dependency.mjs", "scripts/run-program.mjs"]) {
    cpSync(join(ROOT, path), join(clone, path));
  }
  const scripts = {
    prepare: "node scripts/build-as-dependency.mjs",
    prepack: `mkdir -p dist && echo >>${log}`,
  };
  const manifest = { name: "a", version: "1.0.0", scripts };
  writeFileSync(join(clone, "package.json"), JSON.stringify(manifest));
  writeFileSync(log, "");

  const settings = ["offline=true", "audit=false", `cache=${directory}/cache`];
  const variables = settings.map((setting) => `npm_config_${setting}`);
  const script = `cd ${clone}; ${command}`;
  const { code, stderr } = await run(["env", ...variables, "sh", "-ec", script]);
  expect(code, stderr).toBe(0);
  expect(readFileSync(log, "utf8")).toHaveLength(count);
});
