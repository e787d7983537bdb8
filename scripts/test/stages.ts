/** The kinds of test files. Each stage of a suite runs files of one kind, as a Vitest project. */
import fs from "node:fs";
import { sep } from "node:path";
import { ROOT } from "../run-program.mjs";

export type Kind = "unit" | "simulations" | "interop";

export interface Stage {
  /** The name of the project, for Vitest's `--project` flag. */
  readonly name: string;
  readonly kind: Kind;
  /** Paths or glob patterns, from the root of the checkout. */
  readonly include: readonly string[];
  readonly exclude?: readonly string[];
  /** Selects the tests with or without the `ci` tag. Only `FULL_SIZE=1` adds `nightly` tests. */
  readonly tagFilter?: "ci" | "!ci";
  readonly env?: Readonly<Record<string, string>>;
}

/** Simulations of whole clusters, which take minutes. */
export const SIMULATIONS: Stage = {
  name: "simulations",
  kind: "simulations",
  include: [
    "test/sim/cluster/cluster-run.test.ts",
    "test/sim/cluster/damage.test.ts",
    "test/sim/cluster/mutants.test.ts",
    "test/sim/cluster/restore-faults.test.ts",
    "test/sim/cores/core-run.test.ts",
    "test/sim/cores/explore.test.ts",
    "test/sim/cores/explore-pairs.test.ts",
    "test/sim/datacenter/datacenter.test.ts",
    "test/sim/features/mixed-versions.test.ts",
    "test/sim/federation/federation.test.ts",
    "test/sim/federation/long-run.test.ts",
    "test/sim/federation/peering.test.ts",
    "test/sim/operator/operator-run.test.ts",
    "test/sim/scenarios/churn.test.ts",
    "test/sim/security/certificates.test.ts",
    "test/sim/security/hostile-weaknesses.test.ts",
    "src/**/*.sim.test.ts",
  ],
};

export const UNIT: Stage = {
  name: "unit",
  kind: "unit",
  include: [
    "src/**/*.test.ts",
    "ui/src/**/*.test.ts",
    "test/sim/**/*.test.ts",
    "scripts/**/*.test.ts",
    "bench/**/*.test.ts",
  ],
  exclude: SIMULATIONS.include,
};

/** Tests that start the built program, and other real programs. */
export const INTEROP: Stage = {
  name: "interop",
  kind: "interop",
  include: ["test/interop/**/*.test.ts"],
};

/** Returns the paths of a stage's test files, in alphabetical order. */
export function listFiles({ include, exclude = [] }: Stage): string[] {
  // Node 20 can load this file, because the import does not name the function that it lacks.
  const files = fs.globSync(include, { cwd: ROOT, exclude: ["**/node_modules/**", ...exclude] });
  return files.map((file) => file.replaceAll(sep, "/")).toSorted();
}
