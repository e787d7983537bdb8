/**
 * Builds CommonJS files of the npm packages, for programs that cannot load ES modules with
 * `require`, such as Jest on Node 20. Node itself loads the ES modules (condition `module-sync` in
 * package.json), so that each class exists once.
 */
import { readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { rolldown } from "rolldown";
import { nonEmpty } from "../required.ts";

/** The fields of a package.json that this script reads. */
interface Manifest {
  readonly exports: Record<string, string | { require: string; default: string }>;
  readonly dependencies?: Record<string, string>;
}

const root = fileURLToPath(new URL("../..", import.meta.url));

/**
 * The dependencies that exist only as ES modules, so the CommonJS files must contain their code.
 * They also contain each file that is imported by a path within a package, such as `jose/errors`.
 */
const ES_MODULES_ONLY = ["age-encryption", "modern-tar"];

for (const folder of [join(root, "client"), root]) {
  const { exports, dependencies = {} }: Manifest = JSON.parse(
    readFileSync(join(folder, "package.json"), "utf8"),
  );
  const conditions = Object.values(exports).filter((entry) => typeof entry !== "string");
  const nameOf = (file: string) => basename(file, ".cjs");
  const bundle = await rolldown({
    input: Object.fromEntries(
      conditions.map((entry) => [nameOf(entry.require), join(folder, entry.default)]),
    ),
    external: Object.keys(dependencies).filter((name) => !ES_MODULES_ONLY.includes(name)),
    platform: "node",
    logLevel: "warn",
  });
  await bundle.write({
    dir: join(folder, dirname(nonEmpty(conditions)[0].require)),
    format: "cjs",
    entryFileNames: "[name].cjs",
    chunkFileNames: "chunks/[name]-[hash].cjs",
    // Jest supports import() only with a flag of Node.
    dynamicImportInCjs: false,
  });
  await bundle.close();
}
