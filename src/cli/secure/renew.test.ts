/** `rollcall secure renew` with the files of `secure init`. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import { parseCertificates } from "./directory/index.ts";
import { initCluster } from "./testkit.ts";

const FOUR_YEARS_MS = 1461 * 86_400_000;

test("renews each certificate with its names, its uses and its authority", async () => {
  const flags = ["-datacenter=eu", "-domain=corp.example"];
  const { platform, read, secure } = await initCluster(
    ...flags,
    "-days=365",
    "10.0.0.1",
    "db.example",
    "fd00::3",
  );
  const directories = ["operator", "server-1/tls", "server-2/tls", "server-3/tls"];
  const describeAll = () =>
    Promise.all(
      directories.map(async (directory) => {
        const chain = await read(`secure/${directory}/certificate.pem`);
        const certificate = new X509Certificate(chain);
        const { publicKey } = new X509Certificate(await read(`secure/${directory}/ca.pem`));
        const key = createPrivateKey(await read(`secure/${directory}/key.pem`));
        expect(parseCertificates(chain).at(-1)?.verify(publicKey)).toBe(true);
        expect(certificate.checkPrivateKey(key)).toBe(true);
        const { subject, subjectAltName, keyUsage, validTo } = certificate;
        return { subject, subjectAltName, keyUsage, endYear: Number(validTo.split(" ").at(-2)) };
      }),
    );
  const before = await describeAll();
  platform.clock.jumpWall(FOUR_YEARS_MS);
  const { exitCode, stdout, stderr } = await secure("renew");
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: "" });
  expect(await describeAll()).toEqual(before.map((one) => ({ ...one, endYear: one.endYear + 4 })));
  expect(stdout).toContain("Renewed secure/server-1/tls: server.eu.corp.example, 10.0.0.1\n");
});

test("refuses the authority of another cluster until all agents trust it", async () => {
  const { read, write, readAll, secure } = await initCluster("10.0.0.1");
  await secure("init", "-output=other", "10.0.0.1");
  const trust = async (path: string): Promise<void> =>
    write(path, (await read(path)) + (await read("other/operator/ca.pem")));
  await trust("secure/client/tls/ca.pem");
  await trust("secure/operator/ca.pem");
  const before = await readAll();
  expect(await secure("renew", "-authority=other/authority")).toEqual({
    exitCode: 1,
    stdout: "",
    stderr:
      "secure/server-1/tls/ca.pem does not contain the CA from other/authority, so agents would reject its certificates. Nothing was written.\n",
  });
  expect(await readAll()).toEqual(before);
  await trust("secure/server-1/tls/ca.pem");
  expect((await secure("renew", "-authority=other/authority")).exitCode).toBe(0);
  const { publicKey } = new X509Certificate(await read("other/operator/ca.pem"));
  const renewed = new X509Certificate(await read("secure/server-1/tls/certificate.pem"));
  expect(renewed.verify(publicKey)).toBe(true);
});

test("warns in the last year of the authority, and writes nothing after it", async () => {
  const { platform, readAll, secure } = await initCluster("10.0.0.1");
  platform.clock.jumpWall(2.4 * FOUR_YEARS_MS);
  expect(await secure("renew")).toMatchObject({
    exitCode: 0,
    stderr: expect.stringContaining("Warning: the CA expires at") as string,
  });
  platform.clock.jumpWall(FOUR_YEARS_MS);
  const before = await readAll();
  expect((await secure("renew")).stderr).toContain("x509: certificate has expired");
  expect(await readAll()).toEqual(before);
});

test("asks for the CA if it is offline, and for the directory if it has no certificates", async () => {
  const { platform, secure } = await initCluster("10.0.0.1");
  await platform.disk.rename("secure/authority", "usb");
  expect((await secure("renew")).stderr).toBe(
    "secure/authority doesn't contain a CA. Pass the CA's directory with -authority.\n",
  );
  expect((await secure("renew", "usb")).stderr).toBe(
    "There are no certificates in usb. Pass the directory created by rollcall secure init.\n",
  );
});
