/** The actions, pages and dialogs of services, instances, nodes and the search. */
import { Client } from "@rollcall/client";
import { eventually } from "../../harness/index.ts";
import type { ActionRow, PrivacyRow, RowContext } from "../row-types.ts";

/** The agent that doesn't serve the page, so that the leader must pass changes on to it. */
const agentOf = ({ agents }: RowContext): Client =>
  new Client({ address: `http://${agents.agent("s2").address}:8500`, token: "root" });

/** Registers an instance of the row's service at that agent. */
async function register(c: RowContext, ID = c.name, Port = 80): Promise<void> {
  const body = { ID, Name: c.name, Port, Tags: [c.marker] };
  await agentOf(c).call("PUT /v1/agent/service/register", { body });
  await eventually(
    `${ID} is in the catalog`,
    () => c.api.health.service(c.name),
    (all) => all.some(({ Service }) => Service.ID === ID && Service.Port === Port),
  );
}

/** Registers an external node with one instance. Both have the row's name by default. */
const registerExternal = ({ api, name, marker }: RowContext, ID = name, Port = 80) =>
  api.catalog.register({
    Node: name,
    Address: "192.0.2.1",
    Service: { ID, Service: name, Port, Tags: [marker] },
    Check: {
      CheckID: ID,
      Name: "ping",
      Status: "critical",
      Output: `503 ${marker}`,
      ServiceID: ID,
    },
  });

const removeExternal = ({ api, name }: RowContext) => api.catalog.deregister({ Node: name });

const readPorts = async ({ api, name }: RowContext) =>
  (await api.health.service(name)).map(({ Service }) => Service.Port);

/** Returns the reasons for the maintenance of the row's instances and their node. */
const readReasons = async ({ api, name }: RowContext) =>
  (await api.health.service(name))
    .flatMap(({ Checks }) => Checks ?? [])
    .filter(({ Type }) => Type === "maintenance")
    .map(({ Notes }) => Notes);

async function drain(c: RowContext, reason: string, serviceId?: string): Promise<void> {
  await agentOf(c).agent.beginMaintenance(reason, serviceId === undefined ? {} : { serviceId });
  await eventually(
    "the catalog has the maintenance",
    () => readReasons(c),
    (all) => all.includes(reason),
  );
}

async function openActions(c: RowContext): Promise<void> {
  await c.open(`services/${c.name}/instances`);
  await c.click(`Actions for ${c.name}`);
}

const typeReason = (c: RowContext, reason: string) => c.page.getByLabel("Reason").fill(reason);

async function prepareDeregistration(c: RowContext) {
  await openActions(c);
  return c.button(`Deregister ${c.name}`);
}

async function prepareRemoval(c: RowContext) {
  await registerExternal(c);
  await c.open(`nodes/${c.name}`);
  await c.click("Remove…");
  await c.page.getByLabel("To confirm").fill(c.name);
  return c.button("Remove");
}

async function prepareDestruction(c: RowContext, Name = c.name) {
  await registerExternal(c);
  await c.api.call("PUT /v1/session/create", { body: { Name, Node: c.name, NodeChecks: [] } });
  await c.open(`nodes/${c.name}`);
  await c.click("Destroy…");
  return c.button("Destroy");
}

async function prepareFailOpen(c: RowContext) {
  await registerExternal(c);
  await c.open(`services/${c.name}`);
  await c.click("More actions");
  await c.click("Fail open…");
  return c.button("Fail open");
}

const readDefaults = async ({ api, name }: RowContext) =>
  (await api.config.get("service-defaults", name, { dc: "dc1" }))?.Meta;
const isEmpty = (state: readonly unknown[]): boolean => state.length === 0;

const failOpen = {
  action: "set-fail-open",
  prepare: prepareFailOpen,
  read: readDefaults,
  isDone: (meta: Readonly<Record<string, string>> | undefined) => meta?.["fail-open"] === "true",
  cleanUp: removeExternal,
};
const setDefaults = ({ api, name }: RowContext, Meta: Readonly<Record<string, string>>) =>
  api.config.set({ Kind: "service-defaults", Name: name, Meta });

export const actions: readonly ActionRow[] = [
  {
    action: "change-maintenance",
    async prepare(c) {
      await register(c);
      await openActions(c);
      await typeReason(c, "upgrade");
      return c.button("Start maintenance");
    },
    read: readReasons,
    isDone: (reasons: readonly string[]) => reasons.includes("upgrade"),
    conflict: (c) => drain(c, "bad disk", c.name),
    afterConflict: "refused",
  },
  {
    action: "change-maintenance",
    async prepare(c) {
      await register(c);
      await drain(c, "kernel");
      await c.open("nodes/s2?action=maintenance");
      return c.button("End maintenance");
    },
    read: readReasons,
    isDone: isEmpty,
    async conflict(c) {
      await agentOf(c).agent.endMaintenance();
      await drain(c, "bad disk");
    },
    afterConflict: "refused",
    async cleanUp(c) {
      await agentOf(c).agent.endMaintenance();
      await eventually("s2 has left maintenance", () => readReasons(c), isEmpty);
    },
  },
  {
    action: "change-service-maintenance",
    async prepare(c) {
      for (const id of ["a", "b"]) await register(c, `${c.name}-${id}`);
      await c.open(`services/${c.name}?action=maintenance`);
      await typeReason(c, "upgrade");
      return c.button("Start maintenance");
    },
    read: readReasons,
    isDone: (reasons: readonly string[]) => reasons.join() === "upgrade,upgrade",
    conflict: (c) => drain(c, "bad disk", `${c.name}-b`),
    afterConflict: "partly-done",
  },
  {
    action: "deregister-instance",
    prepare: (c) => register(c).then(() => prepareDeregistration(c)),
    read: readPorts,
    isDone: isEmpty,
    conflict: (c) => register(c, c.name, 81),
    afterConflict: "refused",
  },
  {
    action: "deregister-instance",
    prepare: (c) => registerExternal(c).then(() => prepareDeregistration(c)),
    read: readPorts,
    isDone: isEmpty,
    conflict: (c) => registerExternal(c, c.name, 81),
    afterConflict: "refused",
    cleanUp: removeExternal,
  },
  {
    action: "remove-node",
    prepare: prepareRemoval,
    read: readPorts,
    isDone: isEmpty,
    conflict: (c) => registerExternal(c, "new", 81),
    afterConflict: "refused",
    cleanUp: removeExternal,
  },
  {
    action: "destroy-session",
    prepare: prepareDestruction,
    read: ({ api, name }) => api.session.node(name),
    isDone: isEmpty,
    async conflict({ api, name }) {
      for (const { ID } of await api.session.node(name)) await api.session.destroy(ID);
    },
    afterConflict: "refused",
    cleanUp: removeExternal,
  },
  {
    ...failOpen,
    conflict: (c) => setDefaults(c, { "fail-open": "true" }),
    afterConflict: "refused",
  },
  { ...failOpen, dc: "dc2", conflict: (c) => setDefaults(c, { team: "a" }), afterConflict: "done" },
];

/** Returns a row that shows a failing external instance, whose check output has the marker. */
const showing = (route: string, pathOf: (c: RowContext) => string): PrivacyRow => ({
  covers: [route],
  open: (c) => registerExternal(c).then(() => c.open(pathOf(c))),
  cleanUp: removeExternal,
});

export const privacy: readonly PrivacyRow[] = [
  showing("overview", () => ""),
  showing("services", () => "services"),
  showing("lookup", ({ name }) => `services/${name}/diagnose`),
  {
    covers: ["troubleshoot"],
    async open(c) {
      await c.open(`services/${c.name}/diagnose/connection`);
      await c.page.getByLabel("Destination").fill(c.marker);
    },
  },
  {
    covers: ["service", "ActionsDialog"],
    async open(c) {
      await register(c);
      await openActions(c);
      await typeReason(c, c.marker);
    },
  },
  {
    covers: ["MaintenanceDialog"],
    async open(c) {
      await register(c);
      await c.open(`services/${c.name}?action=maintenance`);
      await typeReason(c, c.marker);
    },
  },
  {
    covers: ["FailoverDialog"],
    async open(c) {
      await registerExternal(c);
      await c.open(`services/${c.name}?action=failover`);
      await c.button("Create query").waitFor();
    },
    cleanUp: removeExternal,
  },
  { covers: ["FailOpenDialog"], open: prepareFailOpen, cleanUp: removeExternal },
  {
    covers: ["nodes", "OpenSearch"],
    async open(c) {
      await c.api.kv.put(`${c.name}/${c.marker}`, "");
      await c.open("nodes");
      await c.page.getByRole("table", { name: "Nodes" }).waitFor();
      await c.page.keyboard.press("/");
      await c.page.keyboard.type(c.marker);
      await c.page.getByRole("group", { name: "Keys" }).waitFor();
    },
  },
  {
    covers: ["NodeMaintenance"],
    async open(c) {
      await c.open("nodes/s2?action=maintenance");
      await typeReason(c, c.marker);
    },
  },
  { covers: ["node", "RemoveNode"], open: prepareRemoval, cleanUp: removeExternal },
  {
    covers: ["DestroySession"],
    open: (c) => prepareDestruction(c, c.marker),
    cleanUp: removeExternal,
  },
];
