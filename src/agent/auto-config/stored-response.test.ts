import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { StoredResponse } from "./stored-response.ts";

const PATH = "/data/auto-config.json";

test("reads the file of Consul 1.16, and writes only fields that it has: another one would prevent its start", async () => {
  const bytes = readFileSync(new URL("testdata/auto-config-1.16.json", import.meta.url));
  const { disk } = simPlatform({ seed: 1 });
  await disk.makeDirectory("/data");
  await disk.replace(PATH, bytes);
  const file = new StoredResponse(disk, noLogger, {
    devMode: false,
    dataDir: "/data",
    nodeName: "consul-consul",
  });
  const response = await file.read();
  if (response === undefined) throw new Error("the file is refused");
  expect(response.Config?.TLS).toMatchObject({ VerifyServerHostname: true, MinVersion: "tls12" });
  await file.write(response);
  const written = JSON.parse(new TextDecoder().decode(await disk.read(PATH))) as object;
  expect(JSON.parse(bytes.toString())).toMatchObject(written);
});
