/**
 * The mesh's certificate authority in a cluster that was created from a backup.
 *
 * @module-tag ci
 */
import { X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import type { SimAgent } from "../../agent/simulation/world.testkit.ts";
import { BACKUP_NAME, initSecureWorld } from "./create-cluster.testkit.ts";

const readRoots = (agent: SimAgent) =>
  agent.json<{ TrustDomain: string; Roots: [{ RootCert: string }] }>("GET /v1/connect/ca/roots");

test("backup restore -new-cluster keeps the mesh's root, its key and the trust domain", async () => {
  await using site = await initSecureWorld(1);
  const lost = await site.boot("server-1");
  expect(await site.run("secure create-tokens")).toMatchObject({ exitCode: 0 });
  // The first use creates the authority, so this must precede the backup.
  const before = await readRoots(lost);
  await site.saveBackup(lost);

  const server = await site.boot("server-1");
  const restored = await site.run(`backup restore -new-cluster -from=saved ${BACKUP_NAME}`);
  expect(restored.exitCode, restored.stderr).toBe(0);
  const { CertPEM } = await server.json<{ CertPEM: string }>("GET /v1/agent/connect/ca/leaf/web");
  expect(await readRoots(server)).toEqual(before);
  const leaf = new X509Certificate(CertPEM);
  expect(leaf.verify(new X509Certificate(before.Roots[0].RootCert).publicKey)).toBe(true);
  expect(leaf.subjectAltName).toContain(`URI:spiffe://${before.TrustDomain}/`);
});
