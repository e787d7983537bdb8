/**
 * Client agents without certificate files (`auto_encrypt`): servers of both programs issue certificates to client agents of
 * both, and accept no other connections.
 */
import { connect } from "node:tls";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Certificates } from "../harness/certificates.ts";
import { ServerFleet, type Implementation } from "../harness/server-fleet.ts";
import { eventually, http } from "../harness/testkit.ts";

const SERVERS = { consul: "127.0.92.1", rollcall: "127.0.92.2" } as const;
/** By the program of the server, then that of the client. */
const CLIENTS = {
  "consul consul": "127.0.92.3",
  "consul rollcall": "127.0.92.4",
  "rollcall consul": "127.0.92.5",
  "rollcall rollcall": "127.0.92.6",
} as const;
type Pair = keyof typeof CLIENTS;

const certificates = new Certificates();
const fleet = new ServerFleet([]);
afterAll(async () => {
  await fleet[Symbol.asyncDispose]();
  certificates[Symbol.dispose]();
});

const programsOf = (pair: Pair) => pair.split(" ") as [Implementation, Implementation];
const nodeOf = (pair: Pair): string => pair.replace(" ", "-");

beforeAll(async () => {
  await certificates.createCa();
  await certificates.create("server");
  // First, so that they have to wait for their certificate.
  for (const pair of Object.keys(CLIENTS) as Pair[]) {
    const [server, implementation] = programsOf(pair);
    const spec = { name: nodeOf(pair), address: CLIENTS[pair], implementation };
    const hcl = `${certificates.ca} auto_encrypt { tls = true ip_san = ["${CLIENTS[pair]}"] }
      ports { https = 8501 }`;
    fleet.startClient(spec, [`-retry-join=${SERVERS[server]}`, `-hcl=${hcl}`]);
  }
  for (const implementation of ["consul", "rollcall"] as const) {
    const address = SERVERS[implementation];
    const hcl = `verify_incoming = true verify_outgoing = true verify_server_hostname = true
      ${certificates.ca} ${certificates.files("server")}
      auto_encrypt { allow_tls = true }`;
    fleet.start({ name: `s-${implementation}`, address, implementation }, [
      "-bootstrap",
      `-hcl=${hcl}`,
    ]);
  }
}, 60_000);

test.each(Object.keys(CLIENTS) as Pair[])(
  "%s: a server of the first program issues the certificate of a client of the second",
  { timeout: 60_000 },
  async (pair) => {
    const address = CLIENTS[pair];
    const [server] = programsOf(pair);
    await eventually(
      `${pair} writes`,
      () =>
        http(address, `/v1/kv/${nodeOf(pair)}`, { method: "PUT", body: "a" }).catch(
          () => undefined,
        ),
      (response) => response?.body === "true",
      40_000,
    );
    const { body } = await http(SERVERS[server], `/v1/kv/${nodeOf(pair)}?raw`);
    expect(body).toBe("a");
    const roots = (await http(SERVERS[server], "/v1/connect/ca/roots?pem=true")).body;
    expect(await namesOfHttps(address, roots)).toContain(`/agent/client/dc/dc1/id/${nodeOf(pair)}`);
  },
);

/** Returns the names in the certificate of an HTTPS port. @param ca the only trusted authorities */
function namesOfHttps(host: string, ca: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const stream = connect({ host, port: 8501, ca }, () => {
      resolve(stream.getPeerX509Certificate()?.subjectAltName ?? "");
      stream.destroy();
    });
    stream.on("error", reject);
  });
}
