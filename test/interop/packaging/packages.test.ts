/**
 * Tests the npm packages: packs them, installs them into an empty project, and uses them there as
 * users would.
 *
 * @module-tag nightly
 */
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { publint } from "publint";
import { formatMessage } from "publint/utils";
import { beforeAll, expect, test } from "vitest";
import { openBrowser, openPage } from "../ui/browser.ts";
import { expectHeapToFollowMemory } from "./node-defaults.ts";
import { parsePage } from "../docs/page-blocks.ts";
import {
  AgentProcess,
  createDirectory,
  DEADLINE_MS,
  eventually,
  IS_FULL_SIZE,
  Program,
  run,
  type CommandResult,
} from "../harness/index.ts";
import { AGENT_NODE, downloadNode } from "../harness/programs.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));
let project: string;
let tarballs: string;

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly exports: Readonly<Record<string, unknown>>;
}
const manifestOf = (folder: string): Manifest =>
  JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) as Manifest;
const rollcall = manifestOf(root);
const client = manifestOf(join(root, "client"));
const tarballOf = ({ name, version }: Manifest): string =>
  `${name.replace("@", "").replace("/", "-")}-${version}.tgz`;

const inProject = (command: string): Promise<CommandResult> =>
  run(["sh", "-c", `cd ${project} && ${command}`]);
const install = (packages: string): Promise<CommandResult> =>
  inProject(`npm install --no-audit --no-fund --silent ${packages}`);

function write(name: string, text: string): void {
  mkdirSync(dirname(join(project, name)), { recursive: true });
  writeFileSync(join(project, name), text);
}

beforeAll(async () => {
  project = createDirectory();
  tarballs = join(project, "tarballs");
  // Adds only files that no other test reads.
  const built = await run([AGENT_NODE, join(root, "scripts/build/build-commonjs.ts")]);
  expect(built).toMatchObject({ code: 0, stderr: "" });
  mkdirSync(tarballs);
  const paths = [join(root, "client"), root];
  const pack = ["npm", "pack", "--silent", "--ignore-scripts", `--pack-destination=${tarballs}`];
  expect(await run([...pack, ...paths])).toMatchObject({ code: 0, stderr: "" });
  write("package.json", '{ "private": true }');
  // Rollcall can be installed before the client that it uses.
  for (const manifest of [rollcall, client]) {
    const installed = await install(`--prefer-offline ./tarballs/${tarballOf(manifest)}`);
    expect(installed).toMatchObject({ code: 0, stderr: "" });
  }
});

test.each([rollcall, client])("publint accepts $name", async (manifest) => {
  const { buffer } = Uint8Array.from(readFileSync(join(tarballs, tarballOf(manifest))));
  const { messages } = await publint({ level: "warning", pack: { tarball: buffer } });
  // Node and TypeScript 5.8 load the ES module with `require`, so the types of the ES module are
  // right for it.
  const others = messages.filter(({ code }) => code !== "EXPORTS_TYPES_INVALID_FORMAT");
  expect(others.map((message) => formatMessage(message, manifest))).toEqual([]);
});

test.each([rollcall, client])("source maps of $name contain the sources", ({ name }) => {
  const dist = join(project, "node_modules", name, "dist");
  const maps = readdirSync(dist).filter((file) => file.endsWith(".js.map"));
  expect(maps).not.toEqual([]);
  for (const file of maps) {
    const map = JSON.parse(readFileSync(join(dist, file), "utf8")) as { sourcesContent?: string[] };
    expect(map.sourcesContent, file).toHaveLength(1);
  }
});

test("the package has the manual, whose pages its errors name", () => {
  const listPages = (folder: string) => readdirSync(join(folder, "docs"), { recursive: true });
  expect(listPages(join(project, "node_modules/rollcall"))).toEqual(listPages(root));
});

test("the first example of the guide to embedding runs", async () => {
  const blocks = parsePage(readFileSync(join(root, "docs/develop/embedding.md"), "utf8"));
  const at = blocks.findIndex((block) => block.kind === "file" && block.name === "agent.mjs");
  const [example, use] = blocks.slice(at);
  if (example?.kind !== "file" || use?.kind !== "command") {
    throw new Error("the guide has no example agent.mjs with a command after it");
  }
  write(example.name, example.text);
  const result = await inProject(use.command);
  expect(result).toEqual({ code: 0, stdout: `${use.output}\n`, stderr: "" });
});

test("the library and the command work on Node 20.19, the oldest supported version", async () => {
  const node = await downloadNode("20.19.5");
  write(
    "oldest.mjs",
    `import { startAgent } from "rollcall";
    const agent = await startAgent();
    await agent.client.register({ Name: "web", Port: 80 });
    console.log(process.version, Object.keys(await agent.client.catalog.services()).join());
    await agent.close();`,
  );
  const used = await inProject(`${node} oldest.mjs`);
  expect(used).toEqual({ code: 0, stdout: "v20.19.5 consul,web\n", stderr: "" });

  const command = join(project, "node_modules/.bin/rollcall");
  const PATH = `${dirname(node)}:${process.env["PATH"]}`;
  await using agent = new AgentProcess("dev", { command: [command], env: { PATH } });
  const log = await eventually(
    "the agent runs",
    async () => agent.output,
    (output) => output.includes("agent running!"),
  );
  expect(readlinkSync(`/proc/${agent.program.child.pid}/exe`)).toBe(realpathSync(node));
  expectHeapToFollowMemory(log);
});

const ENTRY_POINTS = [
  ...Object.keys(rollcall.exports).map((path) => path.replace(/^\./, rollcall.name)),
  client.name,
];

test("every entry point can be imported and required", async () => {
  const lines = (toLine: (name: string) => string): string => ENTRY_POINTS.map(toLine).join("\n");
  write(
    "imports.mjs",
    lines((name) => `import "${name}";`),
  );
  write(
    "requires.cjs",
    lines((name) => `require("${name}");`),
  );
  for (const file of ["imports.mjs", "requires.cjs"]) {
    expect(await inProject(`node ${file}`)).toEqual({ code: 0, stdout: "", stderr: "" });
  }
});

test.each([
  ["nodenext", "module"],
  ["nodenext", "commonjs"],
  ["bundler", "module"],
  ["node10", "commonjs"],
])("TypeScript finds all types with moduleResolution %s, type %s", async (resolution, type) => {
  const folder = `${resolution}-${type}`;
  const modules = { nodenext: "nodenext", bundler: "esnext", node10: "commonjs" };
  const compilerOptions = {
    noEmit: true,
    strict: true,
    module: modules[resolution as keyof typeof modules],
    moduleResolution: resolution,
    target: "es2022",
    types: ["node"],
    typeRoots: [join(root, "node_modules/@types")],
    // The other rows check the same declaration files, with a faster compiler.
    ...(resolution === "node10" ? { ignoreDeprecations: "6.0", skipLibCheck: !IS_FULL_SIZE } : {}),
  };
  const imports = ENTRY_POINTS.map((name, at) => `import * as module${at} from "${name}";`);
  const uses = ENTRY_POINTS.map((_, at) => `void module${at};`);
  write(`${folder}/package.json`, JSON.stringify({ type }));
  write(`${folder}/tsconfig.json`, JSON.stringify({ compilerOptions, files: ["index.ts"] }));
  write(`${folder}/index.ts`, [...imports, ...uses].join("\n"));
  // TypeScript 7 is faster, but does not support `node10`.
  const compiler = resolution === "node10" ? "typescript" : "@typescript/native";
  const tsc = join(root, "node_modules", compiler, "bin/tsc");
  const checked = await run([process.execPath, tsc, "-p", join(project, folder)]);
  expect(checked).toEqual({ code: 0, stdout: "", stderr: "" });
});

const use = `const agent = await startAgent();
    await agent.client.kv.put("a", "b");
    const text = (await agent.client.kv.get("a")).text();
    await agent.close();`;
const agentScript = `import { startAgent } from "rollcall";\n${use}\nconsole.log(text);`;

test("agents run in Jest", async () => {
  write(
    "jest/agent.test.js",
    `const { startAgent } = require("rollcall");
    test("agent", async () => { ${use} expect(text).toBe("b"); });`,
  );
  expect(await install("jest@30")).toMatchObject({ code: 0 });
  const jest = await inProject(`npx jest --rootDir=jest --testTimeout=${DEADLINE_MS}`);
  expect(jest.code, jest.stderr).toBe(0);
});

test("agents run in Vitest", async () => {
  write(
    "vitest/agent.test.js",
    `import { expect, test } from "vitest";
    import { startAgent } from "rollcall";
    test("agent", async () => { ${use} expect(text).toBe("b"); });`,
  );
  const vitest = [process.execPath, join(root, "node_modules/vitest/vitest.mjs"), "run"];
  const tested = await run([
    ...vitest,
    "--root",
    join(project, "vitest"),
    `--testTimeout=${DEADLINE_MS}`,
  ]);
  expect(tested.code, tested.stderr).toBe(0);
});

test.for([
  ["Bun", "bun@1", "bun"],
  ["Deno", "deno@2", "deno run --allow-all --node-modules-dir=manual"],
])("agents run in %s", { tags: ["nightly"] }, async ([, name, command]) => {
  write("agent.mjs", agentScript);
  // The package contains the program only after its install script.
  expect(await install(`${name} --foreground-scripts=false`)).toMatchObject({ code: 0 });
  expect(await inProject(`npx ${command} agent.mjs`)).toMatchObject({ code: 0, stdout: "b\n" });
});

test("a page that Vite has built watches a key in a browser", { tags: ["chromium"] }, async () => {
  write(
    "page/index.html",
    '<title>-</title><link rel="icon" href="data:,"><script type="module" src="main.js"></script>',
  );
  write(
    "page/main.js",
    `import { Client } from "@rollcall/client";
    const client = new Client({ address: location.hash.slice(1) });
    for await (const entry of client.watch("GET /v1/kv/:key", { path: "a" })) {
      document.title = atob(entry[0].Value);
    }`,
  );
  const vite = [process.execPath, join(root, "node_modules/vite/bin/vite.js")];
  const built = await run([...vite, "build", "--logLevel=warn", join(project, "page")]);
  expect(built.code, built.stderr).toBe(0);
  write(
    "page/serve.mjs",
    `import { createServer } from "node:http";
    import { readFileSync } from "node:fs";
    import { startAgent } from "rollcall";
    const headers = {
      "Access-Control-Allow-Origin": "*",
      "Access-Control-Expose-Headers": "X-Consul-Index",
    };
    const agent = await startAgent({ settings: { http_config: { response_headers: headers } } });
    await agent.client.kv.put("a", "first");
    process.on("SIGUSR2", () => agent.client.kv.put("a", "second"));
    const server = createServer(({ url }, response) => {
      const type = url.endsWith(".js") ? "text/javascript" : "text/html";
      response.setHeader("content-type", type);
      response.end(readFileSync(new URL("dist" + (url === "/" ? "/index.html" : url), import.meta.url)));
    });
    server.listen(0, "127.0.0.1", () => {
      console.log("http://127.0.0.1:" + server.address().port + "/#" + agent.httpAddress);
    });`,
  );
  await using serving = new Program([process.execPath, join(project, "page/serve.mjs")]);
  const url = (
    await eventually(
      "url",
      async () => serving.output,
      (text) => text !== "",
    )
  ).trim();
  await using browser = await openBrowser();
  await using opened = await openPage(browser, new URL(url).origin);
  await opened.page.goto(url, { timeout: DEADLINE_MS });
  const waitForTitle = (text: string) =>
    eventually(
      `the title is ${text}`,
      () => opened.page.title(),
      (title) => title === text,
    );
  await waitForTitle("first");
  serving.child.kill("SIGUSR2");
  await waitForTitle("second");
});
