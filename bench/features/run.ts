/**
 * Measures the private memory and the CPU time of an idle `rollcall run`, with an HTTP check,
 * settings and a token file. Needs a build and Linux.
 *
 *     npx node bench/features/run.ts [MINUTES]
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Cluster } from "../harness/cluster.ts";
import { send } from "../harness/requests.ts";

const ROLLCALL = fileURLToPath(new URL("../../bin/rollcall", import.meta.url));
const APP = fileURLToPath(new URL("../../test/interop/cluster/orders-app.cjs", import.meta.url));
const START_MS = 15_000;

const directory = mkdtempSync(join(tmpdir(), "rollcall-run-"));
const cluster = await new Cluster({ name: "rollcall", command: [ROLLCALL] }, directory).start();
const { url } = cluster.servers[0];
const { hostname } = new URL(url);
await send(url, { method: "PUT", path: "/v1/kv/config/orders/mode", body: "v1" });
writeFileSync(join(directory, "token"), "secret");

const flags = `-http-addr=${url} -name=orders -address=${hostname} -port=18080 -check=/health -config=config/orders/ -token-file=token -state-dir=.`;
const argv = ["run", ...flags.split(" "), "--", process.execPath, APP, hostname, "18080"];
const wrapper = spawn(ROLLCALL, argv, { cwd: directory, stdio: "inherit" });

const read = (name: string): string => readFileSync(`/proc/${wrapper.pid}/${name}`, "utf8");
/** Returns the user and system time of all threads, in hundredths of a second: see proc(5). */
function readTicks(): number {
  const [user, system] = read("stat").split(" ").slice(13);
  return Number(user) + Number(system);
}

await sleep(START_MS);
for (let minute = 1; minute <= Number(process.argv[2] ?? 5); minute += 1) {
  const before = readTicks();
  await sleep(60_000);
  const percent = (readTicks() - before) / 60;
  const megabytes = (Number(/RssAnon:\s+(\d+)/.exec(read("status"))?.[1]) * 1024) / 1e6;
  console.log(`Minute ${minute}: ${percent.toFixed(2)} % of a core, ${megabytes.toFixed(1)} MB`);
}

wrapper.kill();
await once(wrapper, "exit");
await cluster.stop();
rmSync(directory, { recursive: true });
