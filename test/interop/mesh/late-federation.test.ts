/**
 * @module-tag envoy
 * @module-tag extended
 */
import { test } from "vitest";
import { eventually, startDevAgent } from "../harness/index.ts";
import { startEnvoy } from "./envoy-process.ts";
import { put, untilResponse } from "./mesh-client.ts";

test("a proxy gets its certificate after its secondary datacenter has joined the primary one", async () => {
  const flags = ["-datacenter=dc2", '-hcl=primary_datacenter = "dc1"'];
  const [primary, secondary] = await Promise.all([startDevAgent(), startDevAgent({ flags })]);
  const web = {
    Name: "web",
    Address: secondary.address,
    Port: 80,
    Connect: { SidecarService: {} },
  };
  await put(secondary, "agent/service/register", web);
  startEnvoy(secondary.address, 19_000, ["-sidecar-for=web"]);
  const hasFailed = (log: string): boolean => log.includes("cannot create the CA");
  await eventually("the first attempt fails", async () => secondary.output, hasFailed);
  await put(secondary, `agent/join/${primary.address}?wan=true`, {});
  await untilResponse("200 LIVE", { host: secondary.address, port: 19_000, path: "/ready" });
});
