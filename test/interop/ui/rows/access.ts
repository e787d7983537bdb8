/** The rows of the Access pages. */
import { generateKeyPairSync } from "node:crypto";
import { eventually } from "../../harness/index.ts";
import type { ActionRow, PrivacyRow, RowContext } from "../row-types.ts";

const RULES = 'operator = "read"';
const { publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
const Config = { JWTValidationPubKeys: [publicKey.export({ type: "spki", format: "pem" })] };

const PRIMARY = { dc: "dc1" };
const readPolicy = async ({ api, name }: RowContext) =>
  (await api.acl.policy.list(PRIMARY)).find(({ Name }) => Name === name);
const readTokens = async ({ api, name }: RowContext) =>
  (await api.acl.token.list()).filter(({ Description }) => Description.includes(name));
const readRules = ({ api, name }: RowContext) => api.acl.bindingRule.list({ authmethod: name });
const hasLength = (length: number) => (list: unknown) => (list as unknown[]).length === length;

async function openPolicy(c: RowContext, Description = ""): Promise<void> {
  const { ID } = await c.api.acl.policy.create({ Name: c.name, Description, Rules: RULES });
  await eventually(`${c.dc} has the policy`, () => c.api.acl.policy.get(ID), Boolean);
  await c.open(`acls/policies/${ID}`);
}

async function changePolicy(c: RowContext): Promise<void> {
  const { ID } = await c.api.acl.policy.getByName(c.name);
  await c.api.acl.policy.update(ID, { Name: c.name, Description: "theirs", Rules: RULES });
}

/** Opens an auth method, and the menu of its only binding rule. */
async function openRuleMenu(c: RowContext, Description = ""): Promise<void> {
  await c.api.acl.authMethod.set({ Name: c.name, Type: "jwt", Config });
  const rule = { AuthMethod: c.name, BindType: "role", BindName: "staff", Description };
  await c.api.acl.bindingRule.create(rule);
  await c.open(`acls/auth-methods/${c.name}`);
  await c.click("Actions for the staff rule");
}

async function changeRule(c: RowContext): Promise<void> {
  for (const { ID, AuthMethod, BindType, Description } of await readRules(c)) {
    await c.api.acl.bindingRule.update(ID, {
      AuthMethod,
      BindType,
      Description,
      BindName: "theirs",
    });
  }
}

const editPolicy = (dc: "dc1" | "dc2"): ActionRow => ({
  action: "save-acl-record",
  dc,
  async prepare(c) {
    await openPolicy(c);
    await c.page.getByLabel("Description").fill("mine");
    await c.click("Review");
    return c.button("Save");
  },
  read: async (c) => (await readPolicy(c))?.Description,
  isDone: (description) => description === "mine",
  conflict: changePolicy,
  afterConflict: "refused",
});

export const actions: readonly ActionRow[] = [
  editPolicy("dc1"),
  editPolicy("dc2"),
  {
    action: "save-acl-record",
    async prepare(c) {
      await c.api.acl.policy.create({ Name: c.name, Rules: RULES });
      await c.open("acls/tokens/create");
      await c.page.getByLabel("Description").fill(c.name);
      await c.page.getByRole("checkbox", { name: c.name }).check();
      await c.click("Review");
      return c.button("Create");
    },
    read: readTokens,
    isDone: hasLength(1),
    conflict: async (c) => c.api.acl.policy.delete((await c.api.acl.policy.getByName(c.name)).ID),
    afterConflict: "refused",
  },
  {
    action: "delete-acl-record",
    async prepare(c) {
      await openPolicy(c);
      await c.click("Delete…");
      await c.page.getByLabel("To confirm").fill(c.name);
      return c.button("Delete");
    },
    read: readPolicy,
    isDone: (policy) => policy === undefined,
    conflict: changePolicy,
    afterConflict: "refused",
  },
  {
    action: "duplicate-token",
    async prepare(c) {
      const { AccessorID } = await c.api.acl.token.create({ Description: c.name });
      await c.open(`acls/tokens/${AccessorID}`);
      return c.button("Duplicate");
    },
    read: readTokens,
    isDone: hasLength(2),
    async conflict(c) {
      const promoted = { Description: c.name, Policies: [{ Name: "global-management" }] };
      for (const one of await readTokens(c)) await c.api.acl.token.update(one.AccessorID, promoted);
    },
    afterConflict: "refused",
  },
  {
    action: "save-binding-rule",
    async prepare(c) {
      await openRuleMenu(c);
      await c.click("Edit…");
      await c.page.getByRole("dialog").getByLabel("Name").fill("mine");
      return c.button("Save");
    },
    read: async (c) => (await readRules(c))[0]?.BindName,
    isDone: (name) => name === "mine",
    conflict: changeRule,
    afterConflict: "refused",
  },
  {
    action: "delete-binding-rule",
    async prepare(c) {
      await openRuleMenu(c);
      await c.page.locator(".binding-rules").getByRole("button", { name: "Delete…" }).click();
      return c.button("Delete");
    },
    read: readRules,
    isDone: hasLength(0),
    conflict: changeRule,
    afterConflict: "refused",
  },
];

export const privacy: readonly PrivacyRow[] = [
  {
    covers: ["access"],
    async open(c) {
      await c.api.acl.policy.create({ Name: c.name, Description: c.marker });
      await c.open(`acls/policies?filter=${c.name}`);
    },
  },
  {
    covers: ["access-record", "Review"],
    async open(c) {
      await c.open("acls/policies/create");
      await c.page.getByLabel("Name").fill(c.marker);
      await c.click("Review");
      await c.button("Create").waitFor();
    },
  },
  {
    covers: ["DeleteButton"],
    async open(c) {
      await openPolicy(c, c.marker);
      await c.click("Delete…");
      await c.page.getByLabel("To confirm").fill(c.marker);
    },
  },
  {
    covers: ["RuleDialog"],
    async open(c) {
      await openRuleMenu(c);
      await c.click("Edit…");
      await c.page.getByLabel("Selector").fill(c.marker);
    },
  },
  {
    covers: ["DeleteRule"],
    async open(c) {
      await openRuleMenu(c, c.marker);
      await c.page.locator(".binding-rules").getByRole("button", { name: "Delete…" }).click();
      await c.button("Delete").waitFor();
    },
  },
];
