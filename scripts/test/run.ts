/**
 * Runs a test suite, after the steps that it needs. All other words go to Vitest.
 *
 *     npm test                      the quick suite
 *     npm test -- src/dns           the tests in a path
 *     npm test -- --suite=ci        the gate, which is what .ci/run calls
 *     npm run test:extended         the tests with Consul and other programs
 */
import { downloads, npmScript, prepare, runVitest } from "./prepare.ts";

const SUITE_FLAG = "--suite=";

const PREPARATIONS: Readonly<Record<string, () => Promise<void>>> = {
  quick: async () => {},
  // The downloads mostly wait, so the build runs meanwhile.
  ci: async () => {
    await prepare([npmScript("build")], downloads("--gate"));
    await prepare([npmScript("check")], [npmScript("counts")]);
  },
  extended: async () => {
    if (!process.env["CONSUL_1_16"]) refuse("set CONSUL_1_16 to the path of Consul 1.16.4");
    await prepare([npmScript("build")], downloads());
  },
};

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

const words = process.argv.slice(2);
const suite = words[0]?.startsWith(SUITE_FLAG) ? words.shift()!.slice(SUITE_FLAG.length) : "quick";
const prepareSuite =
  PREPARATIONS[suite] ??
  refuse(`the suite must be one of: ${Object.keys(PREPARATIONS).join(", ")}`);

const startMs = performance.now();
await prepareSuite();
if (suite !== "quick") {
  console.log(`Ready for the tests after ${((performance.now() - startMs) / 1000).toFixed(0)} s`);
}
await runVitest(suite, words);
