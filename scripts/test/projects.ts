/** Turns the stages of a test suite into Vitest projects. */
import { availableParallelism } from "node:os";
import { delimiter, join } from "node:path";
import { pathToFileURL } from "node:url";
import type { TestProjectInlineConfiguration, TestUserConfig } from "vitest/config";
import { DEADLINE_MS } from "../../test/interop/harness/programs.ts";
import {
  NIGHTLY_TIMEOUT_MS,
  requirementTags,
  TEST_TIMEOUT_MS,
} from "../../test/interop/harness/requirements.ts";
import { ROOT } from "../run-program.mjs";
import type { Kind, Stage } from "./stages.ts";

const HOUR_MS = 3_600_000;

// The tags of requirements, and then the tests, find the programs that peers.sh has downloaded.
const PATH = [join(ROOT, ".cache/peers/bin"), ...(process.env["PATH"] ?? "").split(delimiter)];
process.env["PATH"] = PATH.join(delimiter);

/** Fewer garbage collections, and no threads for them, because the tests already use all cores. */
const HEAP_FLAGS = [
  "--min-semi-space-size=64",
  "--initial-old-space-size=512",
  "--no-memory-reducer",
  "--single-threaded-gc",
];

/** Each test process imports these files first. */
const PRELOADED = ["scripts/test/compile-cache.ts", "scripts/test/client-sources.ts"];

/**
 * Node 24 runs TypeScript itself, in about half the time that Vite's runner needs. That runner
 * remains for the job that tests the npm packages on Node 20.
 */
const RUNNER =
  "typescript" in process.features && process.features.typescript === "strip"
    ? {
        experimental: { viteModuleRunner: false, nodeLoader: false },
        execArgv: [
          ...HEAP_FLAGS,
          ...PRELOADED.flatMap((path) => ["--import", pathToFileURL(join(ROOT, path)).href]),
        ],
      }
    : {};

/** The options of all tests. A test with a tag that is missing here fails. */
export const COMMON_OPTIONS = {
  setupFiles: ["./vitest.setup.ts"],
  pool: "forks",
  ...RUNNER,
  // CommonJS dependencies look as they do to Node, which runs the built agent.
  deps: { interopDefault: false },
  // The sources of the client, not its last build.
  alias: { "@rollcall/client": join(ROOT, "client/src/index.ts") },
  tags: [
    { name: "ci", description: "Belongs to the gate, `.ci/run`." },
    { name: "extended", description: "Belongs to `npm run test:extended`." },
    {
      name: "nightly",
      description: "Belongs to `npm run test:nightly`.",
      timeout: NIGHTLY_TIMEOUT_MS,
    },
    { name: "simulation", description: "A long file, which starts early in its own process." },
    {
      name: "fuzz",
      description: "Takes its number of inputs from `FUZZ_RUNS`.",
      // `npm run fuzz` gives each test a million inputs.
      timeout: Number(process.env["FUZZ_RUNS"]) > 100_000 ? HOUR_MS : TEST_TIMEOUT_MS,
    },
    ...requirementTags(),
  ],
  testTimeout: TEST_TIMEOUT_MS,
  hookTimeout: TEST_TIMEOUT_MS,
  expect: { poll: { timeout: DEADLINE_MS } },
} satisfies TestUserConfig;

const OPTIONS_BY_KIND: Readonly<Record<Kind, TestUserConfig>> = {
  // Test files share a process, and load each module once.
  unit: { isolate: false },
  simulations: {},
  interop: {
    globalSetup: ["./scripts/test/bundle-setup.ts"],
    setupFiles: [...COMMON_OPTIONS.setupFiles, "./test/interop/harness/setup.ts"],
    // The commands of the guides and the users of the npm packages run on the installed Node.
    env: { PATH: PATH.filter((path) => path !== join(ROOT, "node_modules/.bin")).join(delimiter) },
  },
};

/**
 * Returns the projects of stages that share the machine.
 *
 * @param position Vitest starts a group when all groups with a lower position have ended.
 */
export function projectsOf(
  group: readonly Stage[],
  position: number,
): TestProjectInlineConfiguration[] {
  // Clusters of several processes wait more than they compute.
  const isWaiting = group.every(({ kind }) => kind === "interop");

  return group.map(({ name, kind, include, tagFilters = [], env = {} }) => {
    return {
      test: {
        ...COMMON_OPTIONS,
        ...OPTIONS_BY_KIND[kind],
        name,
        include: [...include],
        env: { ...OPTIONS_BY_KIND[kind].env, ...env },
        maxWorkers: availableParallelism() + (isWaiting ? 1 : 0),
        sequence: { groupOrder: position + 1 },
      },
      plugins: [
        {
          // A project has no option for this filter, and the `--tags-filter` flag must add to it.
          name: "rollcall:tags-filter",
          configureVitest({ project: { config } }) {
            config.tagsFilter = [...(config.tagsFilter ?? []), ...tagFilters];
          },
        },
      ],
    };
  });
}
