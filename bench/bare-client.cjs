/**
 * Prints the resident memory of a bare program that uses the parts of Node that an idle client agent needs: two listeners, a file, and an
 * encrypted datagram five times a second. Linux only.
 *
 *     node bench/bare-client.cjs [--loop]
 *
 * `--loop` also reads each byte of the datagram. V8 then optimizes this loop, which loads its compiler.
 */
const { createCipheriv, randomBytes } = require("node:crypto");
const { createSocket } = require("node:dgram");
const { readFile } = require("node:fs/promises");

const IDLE_MS = 30_000;
const GOSSIP_INTERVAL_MS = 200;
const HOST = "127.0.0.1";

require("node:net").createServer().listen(0, HOST);
require("node:http").createServer().listen(0, HOST);
const socket = createSocket("udp4", () => {}).bind(0, HOST);
const key = randomBytes(32);
const packet = Buffer.alloc(1400);
let sum = 0;

setInterval(() => {
  if (process.argv.includes("--loop")) for (const byte of packet) sum = (31 * sum + byte) | 0;
  const cipher = createCipheriv("aes-256-gcm", key, randomBytes(12));
  socket.send(
    [cipher.update(packet), cipher.final(), cipher.getAuthTag()],
    socket.address().port,
    HOST,
  );
}, GOSSIP_INTERVAL_MS);

setTimeout(async () => {
  const status = await readFile("/proc/self/status", "latin1");
  process.stdout.write(`${status.match(/^(?:VmRSS|RssAnon):.*/gm).join("\n")}\n`);
  process.exit();
}, IDLE_MS);
