/**
 * Lookups of host names, in private namespaces with their own /etc/hosts, /etc/resolv.conf and name
 * server.
 *
 * @module-tag user-namespaces
 * @module-tag ip
 * @module-tag ci
 */
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { DEADLINE_MS, run } from "../harness/index.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const UNSHARE = ["unshare", "--map-root-user", "--mount", "--net"];

/** Lookups without a response take longer than the deadline. */
const SETUP = `set -e; cd "$1"; ip link set lo up; mount -t tmpfs none /mnt
  printf 'nameserver 127.0.0.53\\nsearch corp.test\\noptions timeout:30 attempts:5\\n' >/mnt/resolv.conf
  echo '127.0.0.1 listed' >/mnt/hosts
  for file in hosts resolv.conf; do mount --bind /mnt/$file /etc/$file; done
  exec "$2" --input-type=module -e "$3"`;

/** The name server knows web.corp.test, and never responds for names that begin with "gone". */
const PROGRAM = `
  import packet from "dns-packet";
  import { nodePlatform } from "./dist/platform/node/index.js";
  const { network } = nodePlatform();
  const server = await network.bindDatagram({ host: "127.0.0.53", port: 53 }, (bytes, from) => {
    const { id, questions } = packet.decode(bytes);
    const [{ name, type }] = questions;
    if (name.startsWith("gone")) return;
    const isKnown = name === "web.corp.test";
    const answers = isKnown && type === "A" ? [{ name, type, data: "127.0.0.1" }] : [];
    server.send(packet.encode({ id, type: "response", flags: isKnown ? 0x180 : 0x183, questions, answers }), from);
  });
  await network.listen({ host: "127.0.0.1", port: 80 }, () => {});
  const { signal } = new AbortController();
  const connect = (host) => network.connect({ host, port: 80 }, { signal }).then(() => "connected", (error) => error.message);
  for (let i = 0; i < 20; i++) {
    void connect("gone-tcp" + i);
    void network.resolve("gone" + i);
    void network.exchangeDatagram({ host: "gone-udp" + i, port: 53 }, Buffer.of(), { signal });
  }
  setTimeout(() => process.kill(process.pid, "SIGKILL"), ${DEADLINE_MS});
  for (const host of ["listed", "web", "unknown"]) console.log(host, await connect(host));
  process.kill(process.pid, "SIGKILL");
`;

test("names without a response delay no other name", async () => {
  const argv = [...UNSHARE, "sh", "-c", SETUP, "sh", ROOT, process.execPath, PROGRAM];
  const { stdout, stderr } = await run(argv);
  expect(stdout, stderr).toBe(
    "listed connected\nweb connected\nunknown dial tcp: lookup unknown on 127.0.0.53:53: no such host\n",
  );
});
