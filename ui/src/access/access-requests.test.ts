import { ApiError, type Client } from "@rollcall/client";
import { expect, test } from "vitest";
import type { AccessRecord } from "./access.ts";
import { deleteRecord, saveRecord } from "./access-requests.ts";

const REPLICA = { Name: "p", Hash: "same", ModifyIndex: 7 };
const NEEDS_PRIMARY = 'Check-and-set needs the primary datacenter "dc1": read and write there';
const OPENED = { dc: "dc2", kind: "policies", id: "id", record: REPLICA, show() {} } as const;

/** Edits a policy in a secondary datacenter, and returns the writes that were applied. */
async function editReplica(original: AccessRecord): Promise<readonly object[]> {
  const applied: object[] = [];
  type Options = Readonly<{ dc?: string; cas?: number }>;
  const policy = {
    get: async (_: string, { dc }: Options) => (dc === "dc1" ? original : REPLICA),
    async update(_: string, record: AccessRecord, options: Options) {
      if (options.dc !== "dc1" && "cas" in options) throw new ApiError(409, NEEDS_PRIMARY, "");
      applied.push(options);
      return record;
    },
  };
  const api = { acl: { policy } } as unknown as Client;
  await saveRecord(api, OPENED, (one) => one);
  return applied;
}

test("a secondary datacenter saves with the index of the primary one", async () => {
  expect(await editReplica({ ...REPLICA, ModifyIndex: 90 })).toEqual([{ dc: "dc1", cas: 90 }]);
});

test("a secondary datacenter keeps an edit that it has not replicated yet", async () => {
  await expect(editReplica({ ...REPLICA, Hash: "other" })).rejects.toThrow("someone else changed");
});

test("a deletion ends only when the secondary datacenter no longer has the record", async () => {
  const replicas = [REPLICA, REPLICA, undefined];
  const policy = { get: async () => replicas.shift(), delete: async () => {} };
  expect(await deleteRecord({ acl: { policy } } as unknown as Client, OPENED)).toBe("");
  expect(replicas).toEqual([]);
});
