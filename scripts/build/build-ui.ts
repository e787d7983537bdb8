/**
 * Builds the web UI (ui/) and its manual into one JSON file: the compressed content of each file,
 * in base64. src/http/web-ui.ts serves it.
 */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { build, type Rolldown } from "vite";
import { buildManual } from "./build-manual.ts";
import { omitAppFeatures } from "./omit-app-features.ts";

/** Limit of the first page: scripts and styles, compressed. The font does not count. */
const FIRST_PAGE_MAX_BYTES = 90_000;
const root = fileURLToPath(new URL("../../ui", import.meta.url));

const contentOf = (file: Rolldown.OutputChunk | Rolldown.OutputAsset) =>
  file.type === "chunk" ? file.code : file.source;

/** @throws {Error} if the first page is larger than its limit */
export async function buildUi() {
  const output = await bundle("index.html");
  const first = filesOfFirstPage(output);
  const compressed = output.map((file) => {
    const bytes = gzipSync(contentOf(file), { level: 9 });
    return { name: file.fileName, bytes, isFirst: first.has(file.fileName) };
  });
  const firstBytes = compressed
    .filter(({ isFirst }) => isFirst)
    .reduce((sum, { bytes }) => sum + bytes.length, 0);
  if (firstBytes > FIRST_PAGE_MAX_BYTES) {
    throw new Error(`the first page of the web UI has ${firstBytes} bytes, more than the limit`);
  }

  // A build of its own keeps the manual from splitting the chunks of the first page.
  const manualOutput = await bundle("src/manual/main.tsx");
  const manual = [
    ...manualOutput.map((file) => [file.fileName, contentOf(file)] as const),
    ...buildManual(manualOutput.map(({ fileName }) => fileName)),
  ].map(([name, content]) => ({ name, bytes: gzipSync(content) }));

  const files = Object.fromEntries(
    [...compressed, ...manual].map(({ name, bytes }) => [name, bytes.toString("base64")]),
  );
  return {
    files: JSON.stringify(files),
    // Assets are included, because the font has a license too.
    moduleIds: [...output, ...manualOutput].flatMap((file) =>
      file.type === "chunk"
        ? file.moduleIds
        : file.originalFileNames.map((name) => join(root, name)),
    ),
  };
}

/** Returns the scripts, styles and fonts that a file in ui/ needs. */
async function bundle(entry: string) {
  // With another value, such as Vitest's `test`, Vite would make a larger development build.
  process.env["NODE_ENV"] = "production";
  const result = await build({
    root,
    // Relative to the <base> element, because the agent's `ui_content_path` is not known here.
    base: "./",
    configFile: false,
    resolve: {
      alias: {
        "@rollcall/client": join(root, "../client/src/index.ts"),
        // The client has a copy of this file, and the web UI needs only one of the two.
        "./classify-error.ts": join(root, "../src/errors/classify-error.ts"),
      },
    },
    plugins: [{ name: "omit-app-features", transform: omitAppFeatures }],
    logLevel: "warn",
    build: {
      write: false,
      target: "es2022",
      modulePreload: { polyfill: false },
      // The first page imports a few rules through their index, and must not load the others.
      rolldownOptions: {
        input: join(root, entry),
        treeshake: {
          moduleSideEffects: (id) => (/\/src\/(?:errors|status)\//.test(id) ? false : undefined),
        },
        // One chunk compresses much better than the two dozen that other pages would share.
        output: { codeSplitting: { groups: [{ name: "first-page", tags: ["$initial"] }] } },
      },
    },
  });
  if (!("output" in result)) throw new Error("the build of the web UI has not returned one output");
  return result.output;
}

/**
 * Returns the names of the start page, the entry, the chunks that it imports
 * statically, and their styles.
 */
function filesOfFirstPage(output: Rolldown.RolldownOutput["output"]) {
  const byName = new Map(output.map((file) => [file.fileName, file]));
  const entries = output
    .filter((file) => file.type === "chunk" && file.isEntry)
    .map((file) => file.fileName);
  const names = new Set(["index.html", ...entries]);
  // The loop also visits the names that it adds.
  for (const name of names) {
    const file = byName.get(name);
    if (file?.type !== "chunk") continue;
    const { imports, viteMetadata } = file;
    for (const imported of [...imports, ...(viteMetadata?.importedCss ?? [])]) names.add(imported);
  }
  return names;
}
