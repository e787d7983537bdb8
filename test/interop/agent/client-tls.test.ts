/**
 * The typed client verifies certificates as the commands do.
 *
 * @module-tag ci
 */
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { Client, NoAnswerError } from "@rollcall/client";
import { pem } from "../../../src/tls/testkit.ts";

test("trusts an intermediate authority without its root", async () => {
  const pair = { cert: pem("no-subject.pem"), key: pem("no-subject.key") };
  const server = createServer(pair, (_, response) =>
    response.setHeader("Content-Type", "application/json").end('"10.0.0.1:8300"'),
  );
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const readLeader = (authority: string) => {
    const tls = { ca: pem(authority), serverName: "server.dc1.consul" };
    return new Client({ address, tls, attempts: 1 }).status.leader();
  };
  expect(await readLeader("intermediate-ca.pem")).toBe("10.0.0.1:8300");
  await expect(readLeader("sibling-ca.pem")).rejects.toThrow(NoAnswerError);
});
