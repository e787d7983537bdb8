/**
 * Servers of this version, of the previous release and of Consul accept the certificates of the
 * intermediate CA, and none that it has forged for a server.
 *
 * @module-tag extended
 */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { get } from "node:https";
import { connect } from "node:net";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { expect, test } from "vitest";
import {
  createAuthority,
  createIntermediate,
  issueCertificate,
} from "../../../src/cli/secure/certificates/index.ts";
import { forgeServerCertificates } from "../../../src/cli/secure/certificates/testkit.ts";
import type { KeyPair } from "../../../src/mesh/ca/index.ts";
import { nodePlatform } from "../../../src/platform/node/index.ts";
import { buildPreviousRelease } from "../cluster/previous-release.ts";
import {
  AgentProcess,
  createDirectory,
  eventually,
  nextAddress,
  PROGRAMS,
} from "../harness/index.ts";

const platform = nodePlatform();
const names = { datacenter: "dc1", domain: "consul" };
const authority = createAuthority(platform);
const intermediate = createIntermediate(platform, authority, { ...names, datacenters: ["dc1"] });

const contextOf = ({ certificate, privateKey }: KeyPair) => ({
  ca: authority.certificate,
  cert: certificate,
  key: privateKey,
});

function tlsFlag(pair: KeyPair): string {
  const directory = createDirectory();
  const files = Object.entries(contextOf(pair)).map(([name, text]) => {
    writeFileSync(join(directory, name), text);
    return `${name}_file = "${join(directory, name)}"`;
  });
  return `-hcl=${files.join(" ")} verify_incoming = true verify_outgoing = true
    verify_server_hostname = true disable_update_check = true ports { https = 8501 }`;
}

/** Sends an empty Raft request, which only servers may send, and returns whether it is answered. */
async function sendToRaft(host: string, pair: KeyPair): Promise<boolean> {
  const [TLS, RAFT, REQUEST_VOTE, EMPTY_MAP] = [3, 1, 1, 0x80];
  const socket = connect(8300, host);
  await once(socket, "connect");
  socket.write(Uint8Array.of(TLS));
  const secured = connectTls({ socket, servername: "server.dc1.consul", ...contextOf(pair) });
  secured.write(Uint8Array.of(RAFT, REQUEST_VOTE, EMPTY_MAP));
  const isAnswered = await new Promise<boolean>((resolve) => {
    secured.on("data", () => resolve(true));
    secured.on("error", () => resolve(false));
    secured.on("close", () => resolve(false));
  });
  secured.destroy();
  return isAnswered;
}

const PEERS = [
  ["Rollcall", ["extended"], () => Promise.resolve(PROGRAMS.rollcall)],
  ["the previous release", ["previous-release", "nightly"], buildPreviousRelease],
  ["Consul", ["consul-1_16"], () => Promise.resolve(PROGRAMS["consul-1.16"])],
] as const;

for (const [title, tags, findProgram] of PEERS) {
  test(
    `${title} accepts clients and people, and no forged server`,
    { tags: [...tags] },
    async () => {
      const command = [await findProgram()];
      const address = nextAddress();
      const own = issueCertificate(platform, authority, {
        ...names,
        kind: "server",
        addresses: [address],
      });
      await using server = new AgentProcess("server", {
        command,
        address,
        flags: ["-bootstrap", tlsFlag(own)],
      });
      await eventually("a leader", () => server.fetchLeader(), Boolean);

      const ofClient = issueCertificate(platform, intermediate, { ...names, kind: "client" });
      const flags = [tlsFlag(ofClient)];
      for (const program of new Set([...command, PROGRAMS.rollcall])) {
        await using client = new AgentProcess("client", { command: [program], flags });
        const joinServer = () => client.request(`/v1/agent/join/${address}`, { method: "PUT" });
        await eventually("the join", joinServer, ({ status }) => status === 200);
        await eventually("a call to the server", () => client.fetchLeader(), Boolean);
      }

      const ofPerson = issueCertificate(platform, intermediate, { ...names, kind: "cli" });
      const request = get(`https://${address}:8501/v1/status/leader`, contextOf(ofPerson));
      const [response] = (await once(request, "response")) as [{ statusCode: number }];
      request.destroy();
      expect(response.statusCode).toBe(200);

      // Consul answers the request, and Rollcall logs that it has no sender.
      const reachesRaft = async (pair: KeyPair): Promise<boolean> =>
        (await sendToRaft(address, pair)) || server.output.includes("refused a raft message");
      const accepted = [];
      for (const [forgery, pair] of [
        ...forgeServerCertificates(intermediate),
        ["client", ofClient] as const,
      ]) {
        if (await reachesRaft(pair)) accepted.push(forgery);
      }
      expect(accepted).toEqual([]);
      await eventually("a real server's request", () => reachesRaft(own), Boolean);
    },
  );
}
