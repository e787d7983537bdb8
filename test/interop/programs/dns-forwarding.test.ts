/**
 * The resolvers of docs/services/forward-dns.md, with the files of that page, and dnsmasq as the
 * agent's recursor.
 *
 * @module-tag dnsmasq
 * @module-tag ci
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect } from "node:net";
import { decode, encode, type DecodedMessage } from "dns-packet";
import { expect, test } from "vitest";
import { blocksOf, type Block } from "../docs/page-blocks.ts";
import { PageShell, SHELL_TAGS } from "../docs/page-shell.ts";
import { readGuide } from "../docs/read-guide.ts";
import { prepare } from "../docs/secure-guide.ts";
import { DEADLINE_MS, eventually, nextAddress, Program, startDevAgent } from "../harness/index.ts";

const FORWARDER = nextAddress();
const UPSTREAM = nextAddress();
const PORT = 18_125;

const blocksOfSection = (heading: string): readonly Block[] =>
  blocksOf(readGuide("services/forward-dns", heading));

/** Returns the content of the first file that a section of the page shows. */
function fileOfSection(heading: string): string {
  const file = blocksOfSection(heading).find((block) => block.kind === "file");
  if (file === undefined) throw new Error(`the section "${heading}" shows no file`);
  return file.text;
}

async function startDnsmasq(host: string, options: readonly string[]): Promise<Program> {
  const quiet = ["--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts"];
  const own = [`--listen-address=${host}`, `--port=${PORT}`, "--bind-interfaces", "--pid-file="];
  const program = new Program([
    "dnsmasq",
    ...quiet,
    ...own,
    "--user=",
    "--cache-size=0",
    ...options,
  ]);
  await eventually("dnsmasq responds", () => lookUpOverTcp(host, PORT, "ready.test"), Boolean);
  return program;
}

function encodeQuestion(name: string, type: string): Buffer {
  return encode({
    type: "query",
    id: 77,
    flags: 0x100,
    questions: [{ name, type, class: "IN" }],
    additionals: [],
  });
}

async function lookUpOverUdp(
  host: string,
  port: number,
  name: string,
  type = "A",
): Promise<DecodedMessage> {
  const socket = createSocket("udp4");
  try {
    socket.send(encodeQuestion(name, type), port, host);
    const [answer] = (await once(socket, "message", {
      signal: AbortSignal.timeout(DEADLINE_MS),
    })) as [Buffer];
    return decode(answer);
  } finally {
    socket.close();
  }
}

async function lookUpOverTcp(
  host: string,
  port: number,
  name: string,
  type = "A",
): Promise<DecodedMessage> {
  const query = encodeQuestion(name, type);
  const stream = connect(port, host);
  stream.write(Buffer.concat([Buffer.from([query.length >> 8, query.length & 0xff]), query]));
  let received = Buffer.alloc(0);
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    received = Buffer.concat([received, chunk]);
    if (received.length > 2 && received.length >= 2 + received.readUInt16BE(0)) break;
  }
  return decode(received.subarray(2));
}

const dataOf = ({ answers }: DecodedMessage): unknown[] =>
  answers.map((record) => (record.type === "OPT" ? undefined : record.data));

test("dnsmasq forwards .consul names and reverse lookups to the agent", async () => {
  await using agent = await startDevAgent();
  const forwardings = fileOfSection("dnsmasq")
    .split("\n")
    .filter((line) => line.endsWith("#8600"))
    .map((line) => `--${line.replace("127.0.0.1", agent.address)}`);
  await using _forwarder = await startDnsmasq(FORWARDER, forwardings);
  for (let i = 1; i <= 40; i++) {
    const Service = { Service: "web", Port: 8000 + i };
    const body = JSON.stringify({ Node: `n${i}`, Address: `10.7.0.${i}`, Service });
    await agent.request("/v1/catalog/register", { method: "PUT", body });
  }
  expect(dataOf(await lookUpOverUdp(FORWARDER, PORT, "n1.node.consul"))).toEqual(["10.7.0.1"]);
  expect(dataOf(await lookUpOverTcp(FORWARDER, PORT, "web.service.consul"))).toHaveLength(40);
  const srv = await lookUpOverUdp(FORWARDER, PORT, "_web._tcp.service.consul", "SRV");
  expect(dataOf(srv)[0]).toMatchObject({ priority: 1, weight: 1 });
  expect(dataOf(await lookUpOverUdp(FORWARDER, PORT, "7.0.7.10.in-addr.arpa", "PTR"))).toEqual([
    "n7.node.dc1.consul",
  ]);
  const missing = await lookUpOverUdp(FORWARDER, PORT, "ghost.service.consul");
  expect([missing.rcode, missing.authorities[0]?.type]).toEqual(["NXDOMAIN", "SOA"]);
});

test("the agent forwards other names to dnsmasq, including those that are addresses of services", async () => {
  const flags = [`-recursor=${UPSTREAM}:${PORT}`, '-hcl=dns_config { recursor_timeout = "2m" }'];
  await using agent = await startDevAgent({ flags });
  await using _upstream = await startDnsmasq(UPSTREAM, ["--address=/outside.test/198.51.100.7"]);
  const Service = { Service: "ext", Address: "db.outside.test" };
  const body = JSON.stringify({ Node: "n1", Address: "10.7.0.1", Service });
  await agent.request("/v1/catalog/register", { method: "PUT", body });
  const first = await lookUpOverUdp(agent.address, 8600, "www.outside.test");
  expect(dataOf(first)).toEqual(["198.51.100.7"]);
  expect(dataOf(await lookUpOverTcp(agent.address, 8600, "www.outside.test"))).toEqual([
    "198.51.100.7",
  ]);
  expect(dataOf(await lookUpOverUdp(agent.address, 8600, "ext.service.consul"))).toEqual([
    "db.outside.test",
    "198.51.100.7",
  ]);
  const own = await lookUpOverUdp(agent.address, 8600, "n1.node.consul");
  expect([own.flag_aa, own.flag_ra]).toEqual([true, true]);
});

/**
 * The name server that the page shows for all other names, and the one that stands for it in the
 * test.
 */
const USUAL_SERVER = { shown: "192.0.2.53", actual: "127.0.0.53" };
/** In this mode, dnsmasq keeps its user, which a user namespace could not change. */
const DNSMASQ = "dnsmasq --no-daemon --no-hosts";
/** By default, Unbound changes to a user and a directory that only its package creates. */
const UNBOUND_AS_USER = String.raw`server:\n username: ""\n chroot: ""\n directory: ""\n pidfile: ""\n`;

/** Each command starts a resolver with the file `resolver.conf`. */
const RESOLVERS = [
  { heading: "dnsmasq", tags: [], start: `${DNSMASQ} --conf-file=resolver.conf` },
  {
    heading: "Unbound",
    tags: ["unbound"],
    start: `printf '${UNBOUND_AS_USER}' >>resolver.conf; unbound -d -c resolver.conf`,
  },
  { heading: "CoreDNS", tags: ["coredns"], start: "coredns -conf resolver.conf" },
  {
    heading: "The agent as the only name server",
    tags: [],
    start: `kill %1; wait %1; echo 'service { name = "web" }' >web.hcl
      rollcall agent -dev -config-format=hcl -config-file=resolver.conf -config-file=web.hcl`,
  },
];

for (const { heading, tags, start } of RESOLVERS) {
  test(
    `ordinary programs resolve services and other names after the section "${heading}"`,
    { tags: [...SHELL_TAGS, ...tags] },
    async () => {
      using shell = new PageShell();
      const { shown, actual } = USUAL_SERVER;
      shell.write("resolver.conf", fileOfSection(heading).replaceAll(shown, actual));
      shell.write("resolv.conf", fileOfSection("Point the machine at the resolver"));
      await shell.runBlocks([
        ...blocksOfSection("Before you begin"),
        prepare(`${DNSMASQ} --conf-file=/dev/null --no-resolv --bind-interfaces \\
          --listen-address=${actual} --address=/www.example.com/198.51.100.7 >usual.log 2>&1 &`),
        prepare(`${start} >resolver.log 2>&1 &`),
        // The shell has a mount namespace of its own, so the machine keeps its file.
        prepare("mount --bind resolv.conf /etc/resolv.conf; unset http_proxy"),
        ...blocksOfSection("Test your setup"),
        prepare("getent hosts www.example.com | grep 198.51.100.7"),
      ]);
    },
  );
}
