/**
 * The workflows run only code that a commit identifies, and publish only files that can be
 * verified.
 */
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parse } from "yaml";

const GITHUB = new URL("../../.github/", import.meta.url);

interface Job {
  readonly uses?: string;
  readonly run?: string;
  readonly with?: Readonly<Record<string, unknown>>;
  readonly steps?: readonly Job[];
}
const readJobs = (file: string): Readonly<Record<string, Job>> =>
  (parse(readFileSync(new URL(file, GITHUB), "utf8")) as { jobs: Record<string, Job> }).jobs;

test("names each action of another repository by a commit", () => {
  const actions: unknown[] = [];
  for (const file of readdirSync(GITHUB, { recursive: true, encoding: "utf8" })) {
    if (!/\.ya?ml$/.test(file)) continue;
    parse(readFileSync(new URL(file, GITHUB), "utf8"), (key, value) => {
      if (key === "uses") actions.push(value);
      return value;
    });
  }
  expect(actions.length).toBeGreaterThan(10);
  expect(actions.filter((one) => !/^\.\/|@[\da-f]{40}$/.test(String(one)))).toEqual([]);
});

test("a release attests all files after the build, and before it publishes one", () => {
  const steps = readJobs("workflows/release.yml")["release"]?.steps ?? [];
  const built = steps.findIndex(({ run }) => run === "npm run release");
  expect(steps[built + 1]).toMatchObject({
    uses: expect.stringMatching(/^actions\/attest-build-provenance@/) as string,
    with: { "subject-path": "release/*" },
  });
});

test("each change runs the tests that need Consul 1.16.4", () => {
  const job = readJobs("workflows/test.yml")["extended"];
  expect(job).not.toHaveProperty("if");
  expect(job?.steps?.slice(-2)).toEqual([
    { uses: "./.github/actions/download-consul" },
    { run: "npm run test:extended" },
  ]);
});
