/** `rollcall secure renew` with the files of `secure init`. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost, runScripted } from "../testkit.ts";

const FOUR_YEARS_MS = 1461 * 86_400_000;

test("renews each certificate with its names, its uses and its authority", async () => {
  const platform = simPlatform({ seed: 1 });
  const { host, output } = createTestHost(platform);
  const read = async (path: string): Promise<Buffer> =>
    Buffer.from((await platform.disk.read(`/out/${path}`)) ?? "");
  const directories = ["client/tls", "operator", "server-1/tls", "server-2/tls", "server-3/tls"];
  const describeAll = () =>
    Promise.all(
      directories.map(async (directory) => {
        const certificate = new X509Certificate(await read(`${directory}/certificate.pem`));
        const { publicKey } = new X509Certificate(await read(`${directory}/ca.pem`));
        const key = createPrivateKey(await read(`${directory}/key.pem`));
        expect(certificate.verify(publicKey) && certificate.checkPrivateKey(key)).toBe(true);
        const { subject, subjectAltName, keyUsage, validTo } = certificate;
        return { subject, subjectAltName, keyUsage, endYear: Number(validTo.split(" ").at(-2)) };
      }),
    );
  const flags = ["-output=/out", "-datacenter=eu", "-domain=corp.example"];
  await runCli(["secure", "init", ...flags, "10.0.0.1", "db.example", "fd00::3"], host);
  const before = await describeAll();
  platform.clock.jumpWall(FOUR_YEARS_MS);
  expect(await runCli(["secure", "renew", "/out"], host), output.stderr).toBe(0);
  expect(await describeAll()).toEqual(before.map((one) => ({ ...one, endYear: one.endYear + 4 })));
  expect(output.stdout).toContain("Renewed /out/server-1/tls: server.eu.corp.example, 10.0.0.1\n");
});

test.each([
  [{}, "There are no certificates in secure. Pass the directory that rollcall secure init wrote."],
  [
    { "secure/operator/certificate.pem": "" },
    "secure/authority contains no authority. Move it back from its safe place.",
  ],
])("with the files %j: %s", async (files, error) => {
  const result = await runScripted({ args: ["secure", "renew"], files });
  expect(result).toMatchObject({ exitCode: 1, stderr: `${error}\n` });
});
