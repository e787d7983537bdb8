/**
 * The servers' side of "Machines and Kubernetes" in docs/deploy/kubernetes.md. The other machine
 * stands for a Kubernetes node, and makes requests as consul-k8s does: with a token and without a
 * certificate.
 *
 * @module-tag nightly
 */
import { expect, test } from "vitest";
import { blocksOf } from "../docs/page-blocks.ts";
import { PageShell } from "../docs/page-shell.ts";
import { readGuide } from "../docs/read-guide.ts";
import { prepare } from "../docs/secure-guide.ts";
import { BOX_ADDRESS, Box } from "./box.ts";
import { waitForOutput } from "./docker.ts";
import { ON_OTHER, prepareTwoMachines } from "./two-machines.ts";

const GUIDE = readGuide("deploy/kubernetes", "Machines and Kubernetes").replaceAll(
  "10.0.0.1",
  BOX_ADDRESS,
);

/** Takes a token, and prints the server's address and the number of DNS answers, or the errors. */
const DATAPLANE = `
  import { readFileSync } from "node:fs";
  import { DataplaneClient } from "${new URL("../mesh/dataplane-client.ts", import.meta.url).href}";
  const token = process.argv[2];
  const client = new DataplaneClient("${BOX_ADDRESS}:8503", readFileSync("secure/operator/ca.pem", "utf8"));
  const servers = client.start("WatchServers", {}, token);
  const header = Buffer.from("000101000001000000000000", "hex");
  const message = Buffer.concat([header, Buffer.from("\\x02db\\x07service\\x06consul\\0\\0\\x01\\0\\x01")]);
  const answers = await client.call("Query", { message, protocol: 2 }, token)
    .then((response) => response.message.readUInt16BE(6) + " answer", (error) => error.message);
  let status;
  void servers.ended.then((ended) => (status = ended));
  while (status === undefined && servers.responses.length === 0) await new Promise((resolve) => setTimeout(resolve, 20));
  console.log(status ?? servers.responses[0].servers[0].address, "/", answers);
  process.exit();`;

const https = (path: string, flags = ""): string =>
  `${ON_OTHER} curl -sS --cacert secure/operator/ca.pem ${flags} https://${BOX_ADDRESS}:8501/v1/${path}`;
const dataplane = (token: string): string =>
  `${ON_OTHER} ${process.execPath} dataplane.mjs '${token}'`;

const tags = "nightly root-namespaces cgroups ip curl dig jq perl".split(" ");

test(
  "the servers accept a token without a certificate, and show nothing without a token",
  { tags },
  async () => {
    await using box = await Box.start();
    await prepareTwoMachines(box);
    await box.output("cat >dataplane.mjs", DATAPLANE);
    const operator = ". secure/operator/environment.sh";
    await box.output(`rollcall secure init ${BOX_ADDRESS}
    rollcall secure export server-1 | rollcall secure install
    systemctl restart rollcall
    rollcall secure create-tokens
    ${operator}; curl -fsS -H "X-Consul-Token: $CONSUL_HTTP_TOKEN" -X PUT localhost:8500/v1/catalog/register \\
      -d '{"Node": "machine", "Address": "10.77.0.9", "Service": {"Service": "db"}}'`);
    expect((await box.run(https("catalog/services"))).code).not.toBe(0);
    expect(await box.output(dataplane(""))).toContain("ECONNREFUSED");

    using shell = new PageShell(box.command([]));
    await shell.runBlocks([prepare(`cd ${box.home}; PATH=/usr/bin:$PATH`), ...blocksOf(GUIDE)]);

    const token = await box.output("jq -r .SecretID chart-token.json");
    const withToken = (secret: string): string => `-H 'X-Consul-Token: ${secret}'`;
    expect(await box.output(https("catalog/services", withToken(token)))).toContain('"db"');
    expect(await box.output(dataplane(token))).toBe(`${BOX_ADDRESS} / 1 answer`);

    for (const flags of ["", withToken("anonymous")]) {
      expect(await box.output(https("catalog/services", flags))).toBe("{}");
      for (const path of ["catalog/nodes", "health/service/db", "agent/members"]) {
        expect(await box.output(https(path, flags)), path).toBe("[]");
      }
    }
    expect(await box.output(dataplane(""))).toMatch(/^UNAUTHENTICATED .* \/ UNAUTHENTICATED /);
    const dig = "dig @127.0.0.1 -p 8600 +short db.service.consul";
    expect(await box.output(dig)).toBe("10.77.0.9");

    // A renewal of the certificates installs the generated files again.
    await box.output(
      "rollcall secure export server-1 | rollcall secure install; systemctl restart rollcall",
    );
    await waitForOutput(box, dig, "10.77.0.9");
    expect(await box.output(https("catalog/services"))).toBe("{}");

    await box.output(
      `${operator}; rollcall acl token delete -accessor-id="$(jq -r .AccessorID chart-token.json)"`,
    );
    expect(await box.output(https("catalog/services", withToken(token)))).toContain(
      "ACL not found",
    );

    // The guide warns of this.
    await box.output("sed -i /^acl/d /etc/rollcall.d/kubernetes.hcl; systemctl restart rollcall");
    await waitForOutput(box, https("catalog/services"), /"db"/);
  },
);
