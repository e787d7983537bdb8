/** Runs each example of the client's README against a simulated cluster. */
import { readFileSync } from "node:fs";
import { format } from "node:util";
import { runInThisContext } from "node:vm";
import * as library from "@rollcall/client";
import { expect, test } from "vitest";
import { startCluster } from "./index.ts";

const readme = readFileSync(new URL("../../../client/README.md", import.meta.url), "utf8");
const examples = [...readme.matchAll(/^```[jt]s\b ?(.*)\n([^]*?)^```/gm)].map(
  ([, name = "", source = ""]) => ({ name, source }),
);

test.for(examples)("$name prints what the README shows", async ({ name, source }) => {
  await using cluster = await startCluster({ seed: 7, servers: 1 });
  let output = "";
  const log = (...values: unknown[]): void => void (output += `${format(...values)}\n`);

  const body = source
    .replace(/^import (.*) from "@rollcall\/client";/m, "const $1 = library;")
    .replace(/new Client\(.*?\)/, "cluster.client()");
  const run = runInThisContext(`async ({ library, cluster, console }) => {${body}}`) as (
    scope: object,
  ) => Promise<void>;
  await run({ library, cluster, console: { log, error: log } });

  expect(output).toBe(readme.split(`$ node ${name}\n`)[1]?.split("```")[0]);
});
