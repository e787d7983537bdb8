/**
 * `rollcall kv sync` and `kv export -dir` with agents of both programs, and ACLs that deny.
 *
 * @module-tag ci
 */
import { once } from "node:events";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { revisionOf, RUN_META, runCheckId } from "../../../src/status/index.ts";
import { createDirectory, ROLLCALL, run, tagsOf } from "../harness/index.ts";
import { startAgentWithAcls } from "../programs/tool-policies.ts";

/** With one deletion, the changes fill a transaction. */
const FILE_COUNT = 127;
const WRITE = 'key_prefix "app/" { policy = "write" }';

type Entries = readonly Readonly<{ Key: string; Value: string }>[];

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  test(
    `a watcher of ${implementation} sees each sync completely or not at all`,
    { tags: tagsOf(implementation) },
    async () => {
      await using agent = await startAgentWithAcls({ implementation });
      const api = (path: string, method = "GET", body = "") =>
        agent.request(`/v1/${path}`, { method, body });
      const createToken = async (Name: string, Rules: string): Promise<string> => {
        await api("acl/policy", "PUT", JSON.stringify({ Name, Rules }));
        const { body } = await api("acl/token", "PUT", JSON.stringify({ Policies: [{ Name }] }));
        return (JSON.parse(body) as { SecretID: string }).SecretID;
      };
      const writer = await createToken("writer", WRITE);
      const rollcall = (args: readonly string[], token = writer) => {
        const env = [`CONSUL_HTTP_ADDR=${agent.address}:8500`, `CONSUL_HTTP_TOKEN=${token}`];
        return run(["env", ...env, ROLLCALL, ...args]);
      };

      const directory = createDirectory();
      const sync = ["kv", "sync", "-yes", "-prune", directory, "app"];
      const writeFiles = (content: string): void => {
        for (let at = 0; at < FILE_COUNT; at++) {
          writeFileSync(join(directory, `${at}.yml`), content);
        }
      };
      writeFiles("v: 1");
      writeFileSync(join(directory, "old"), "v: 1");
      expect(await rollcall(sync)).toMatchObject({ code: 0, stderr: "" });

      /** Returns the number of keys and their distinct values, after the next change. */
      const watch = async (index: number) => {
        const entries = JSON.parse((await api(`kv/app/?recurse&index=${index}`)).body) as Entries;
        return [entries.length, ...new Set(entries.map(({ Value }) => atob(Value)))];
      };
      const [old] = JSON.parse((await api("kv/app/old")).body) as [{ ModifyIndex: number }];
      const watching = watch(old.ModifyIndex);
      writeFiles("v: 2");
      rmSync(join(directory, "old"));
      const { stdout } = await rollcall(sync);
      expect(stdout).toContain("Success! Applied 128 changes in one transaction.\n");
      expect(await watching).toEqual([FILE_COUNT, "v: 2"]);

      const copy = createDirectory();
      await rollcall(["kv", "export", `-dir=${copy}`, "app"]);
      expect(readFileSync(join(copy, "0.yml"), "utf8")).toBe("v: 2");
      expect(await rollcall(["kv", "sync", "-dry-run", "-prune", copy, "app"])).toMatchObject({
        code: 0,
      });

      const partial = await createToken("partial", `${WRITE} key "app/0.yml" { policy = "deny" }`);
      expect((await rollcall(sync, partial)).stderr).toContain("can't read all keys");
      expect((await rollcall(sync, "")).stderr).toContain("Permission denied");

      const index = /^To revert: rollcall undo (\d+)$/m.exec(stdout)?.[1];
      expect(index !== undefined).toBe(implementation === "rollcall");
      if (index === undefined) return;
      expect(await rollcall(["undo", "-yes", index])).toMatchObject({ code: 0 });
      expect(await watch(0)).toEqual([FILE_COUNT + 1, "v: 1"]);
    },
  );
}

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  test(
    `a sync fails if ${implementation} gets a write between its plan and its transaction`,
    { tags: tagsOf(implementation) },
    async () => {
      await using agent = await startAgentWithAcls({ implementation });
      const put = (key: string, body: string) =>
        agent.request(`/v1/kv/app/${key}`, { method: "PUT", body });

      // The proxy writes `racedKey` before it passes on a transaction.
      let racedKey: string | undefined;
      const forward = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
        const { method = "", url = "" } = request;
        const body = await text(request);
        if (url.startsWith("/v1/txn") && racedKey !== undefined) await put(racedKey, "other");
        const reply = await agent.request(url, method === "GET" ? {} : { method, body });
        response.writeHead(reply.status).end(reply.body);
      };
      await using proxy = createServer((request, response) => void forward(request, response));
      await once(proxy.listen(0, "127.0.0.1"), "listening");

      const directory = createDirectory();
      const address = `-http-addr=127.0.0.1:${(proxy.address() as AddressInfo).port}`;
      const sync = (host: string) => {
        writeFileSync(join(directory, "host"), host);
        return run([ROLLCALL, "kv", "sync", address, "-yes", "-prune", directory, "app"]);
      };
      // There are more unchanged keys than a transaction can test.
      for (let at = 100; at < 230; at++) {
        writeFileSync(join(directory, `k${at}`), "v");
        await put(`k${at}`, "v");
      }
      expect(await sync("a")).toMatchObject({ code: 0, stderr: "" });

      racedKey = "k100";
      expect((await sync("b")).stderr).toContain(
        "k100 since the plan was made. Nothing was written",
      );
      racedKey = "new";
      expect((await sync("b")).stderr).toContain("another client changed app/new in the meantime");
    },
  );
}

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  test(
    `-wait finds the readers of a prefix in ${implementation}, also among several prefixes`,
    { tags: tagsOf(implementation) },
    async () => {
      await using agent = await startAgentWithAcls({ implementation });
      const put = (path: string, body: object) =>
        agent.request(`/v1/${path}`, { method: "PUT", body: JSON.stringify(body) });
      const prefix = "app/my-web/";
      await agent.request(`/v1/kv/${prefix}db/host`, { method: "PUT", body: "a" });
      const entries = JSON.parse((await agent.request(`/v1/kv/${prefix}?recurse`)).body);
      const Meta = {
        [RUN_META.prefixes]: `shared//${prefix}`,
        [RUN_META.result]: `${revisionOf([{ prefix, entries }])} applied`,
      };
      const register = (Service: string) =>
        put("catalog/register", {
          Node: "n",
          Address: "127.0.0.9",
          Service: { Service, Meta },
          Check: { Name: runCheckId(Service), ServiceID: Service, Status: "passing" },
        });
      await register("web");

      const reads = ['key_prefix "shared/"', 'node_prefix ""', 'service "web"'];
      const Rules = [WRITE, ...reads.map((rule) => `${rule} { policy = "read" }`)].join("\n");
      await put("acl/policy", { Name: "ci", Rules });
      const { body } = await put("acl/token", { Policies: [{ Name: "ci" }] });
      const { SecretID } = JSON.parse(body) as { SecretID: string };
      const flags = [`-http-addr=${agent.address}:8500`, `-token=${SecretID}`, "-yes", "-wait"];
      const sync = (...place: string[]) => run([ROLLCALL, "kv", "sync", ...flags, ...place]);

      const directory = createDirectory();
      mkdirSync(join(directory, "my-web/db"), { recursive: true });
      writeFileSync(join(directory, "my-web/db/host"), "a");
      for (const folder of ["my-web/db", "my-web", ""]) {
        expect(await sync(join(directory, folder), `app/${folder}`)).toMatchObject({
          code: 0,
          stderr: "",
          stdout: expect.stringContaining("web: applied by 1 of 1\n"),
        });
      }

      expect((await sync("-retry", "-timeout=1s", directory, "app")).stdout).toMatch(
        /fresh trial of the settings under app\/my-web\/\nweb: applied by 0 of 1/,
      );
    },
  );
}
