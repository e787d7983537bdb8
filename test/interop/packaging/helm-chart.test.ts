/**
 * Renders the Helm chart. test/interop/platforms/kubernetes.test.ts runs it.
 *
 * @module-tag nightly
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { VERSION } from "../../../src/model/index.ts";
import { run } from "../harness/index.ts";

const CHART = fileURLToPath(new URL("../../../packaging/helm", import.meta.url));

/**
 * Returns a function that finds the objects of a kind.
 *
 * @throws the error of Helm
 */
async function render(values: string): Promise<(kind: string) => readonly object[]> {
  const flags = ["--kube-version=1.30.0", `--set=${values}`];
  const { code, stdout, stderr } = await run(["helm", "template", "r", CHART, ...flags]);
  if (code !== 0) throw new Error(stderr);
  const objects = parseAllDocuments(stdout).map((document) => document.toJS() as { kind: string });
  return (wanted) => objects.filter(({ kind }) => kind === wanted);
}

const withPod = (spec: object): object => ({ spec: { template: { spec } } });

test("the chart has the version of the release", () => {
  const chart = readFileSync(join(CHART, "Chart.yaml"), "utf8");
  expect(chart).toContain(`\nversion: ${VERSION}\nappVersion: ${VERSION}\n`);
});

describe("the rendered chart", { tags: ["helm"] }, () => {
  test("refuses unknown values", async () => {
    await expect(render("server.replicas=3")).rejects.toThrow("'server' not allowed");
  });

  test("has a disruption budget, and no client agents by default", async () => {
    const find = await render("servers.replicas=5");
    expect(find("PodDisruptionBudget")).toMatchObject([{ spec: { maxUnavailable: 1 } }]);
    expect(find("DaemonSet")).toEqual([]);
  });

  test("runs client agents only after a choice of where they keep their services", async () => {
    await expect(render("clients.enabled=true")).rejects.toThrow("needs clients.dataHostPath");
    const podWith = async (path: string): Promise<string> =>
      JSON.stringify(
        (await render(`clients.enabled=true,clients.dataHostPath=${path}`))("DaemonSet"),
      );
    expect(await podWith("/data")).toMatch(/"own-data".*"hostPath":\{"path":"\/data"/);
    const ephemeral = await podWith("none");
    expect(ephemeral).toContain('"name":"data","emptyDir"');
    expect(ephemeral).not.toContain("own-data");
  });

  test("uploads backups only with a key from outside the cluster, or unencrypted on request", async () => {
    const renderWith = (setting: string) =>
      render(`servers.config.backup.s3=s3://bucket,servers.config.backup.${setting}`);
    for (const setting of ["retain=3", "encrypt=true", "secret_key=AGE-SECRET-KEY-1"]) {
      await expect(renderWith(setting)).rejects.toThrow("needs servers.config.backup.public_keys");
    }
    for (const [setting, json] of [
      ["public_keys={age1a}", '"public_keys":["age1a"]'],
      ["encrypt=false", '"encrypt":false'],
    ] as const) {
      const servers = JSON.stringify((await renderWith(setting))("Secret"));
      expect(servers.replaceAll("\\", "")).toContain(`"backup":{${json},"s3":"s3://bucket"}`);
    }
  });

  test("keeps an agent's settings in a Secret, and replaces its pods when they change", async () => {
    const renderWith = (token: string) =>
      render(
        `existingSecret=own,servers.config.notify.token=${token},clients.enabled=true,clients.dataHostPath=none,clients.config.acl.tokens.default=${token}`,
      );
    const [first, second] = [await renderWith("s3cr3t"), await renderWith("other")];
    for (const kind of ["StatefulSet", "DaemonSet", "Deployment"]) {
      expect(JSON.stringify(first(kind))).not.toContain("s3cr3t");
    }
    for (const kind of ["StatefulSet", "DaemonSet"]) expect(first(kind)).not.toEqual(second(kind));
    const secret = { stringData: { "agent.json": expect.stringContaining("s3cr3t") } };
    expect(first("Secret").filter((one) => "stringData" in one)).toMatchObject([secret, secret]);
  });

  test("has no Secret if one exists, and uses the given class of volumes", async () => {
    const find = await render("existingSecret=own,servers.storageClassName=fast");
    expect(find("Secret")).toEqual([]);
    const pod = withPod({ volumes: [{ secret: { secretName: "own" } }] });
    expect([...find("StatefulSet"), ...find("Deployment")]).toMatchObject([pod, pod]);
    expect(find("StatefulSet")).toMatchObject([
      { spec: { volumeClaimTemplates: [{ spec: { storageClassName: "fast" } }] } },
    ]);
  });
});
