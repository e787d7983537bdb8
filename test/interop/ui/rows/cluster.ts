/** The rows of the Cluster pages, with the peerings. */
import { Client } from "@rollcall/client";
import { eventually } from "../../harness/index.ts";
import { startMeshAgent, waitForPeeringCertificate } from "../../mesh/mesh-agent.ts";
import type { ActionRow, PrivacyRow, RowContext } from "../row-types.ts";

let west: Promise<Client> | undefined;

/** Starts an independent cluster, which runs until the test file ends. */
async function startWest(): Promise<Client> {
  const agent = await startMeshAgent({ name: "w1", flags: ["-datacenter=west"] });
  await waitForPeeringCertificate(agent);
  return new Client({ address: `http://${agent.address}:8500` });
}

const generate = ({ api, name }: RowContext, owner = "theirs") =>
  api.peering.generateToken({ PeerName: name, Meta: { owner } });
const exists = (state: unknown): boolean => state !== undefined;

/** Returns the fields that a connection to the peer does not change. */
async function readPeering({ api, name }: RowContext) {
  const peering = await api.peering.get(name);
  if (peering === undefined || peering.State === "DELETING") return undefined;
  return { ID: peering.ID, Meta: peering.Meta };
}

/** Also waits for the end of the deletion, so that the name is free. */
async function deletePeering({ api, name }: RowContext): Promise<void> {
  await api.peering.delete(name);
  await eventually(
    "the peering is gone",
    () => api.peering.get(name),
    (one) => !one,
  );
}

async function fillPeering(c: RowContext, button: string, name = c.name): Promise<void> {
  await c.open("peers");
  await c.click(button);
  await c.page.getByLabel("Name of the other cluster").fill(name);
}

async function openDeletion(c: RowContext, owner?: string): Promise<void> {
  await generate(c, owner);
  await c.open(`peers/${c.name}`);
  await c.click("Delete…");
  await c.page.getByLabel("To confirm").fill(c.name);
}

const readLeader = async ({ api }: RowContext) =>
  (await api.operator.raftServers()).find(({ Leader }) => Leader)?.Node;
/** The leader of which the dialog speaks. */
let shownLeader: string | undefined;

const waitForHealth = ({ api }: RowContext) =>
  eventually(
    "all servers are healthy",
    () => api.operator.health(),
    ({ Healthy }) => Healthy,
  );

async function openTransfer(c: RowContext): Promise<void> {
  await waitForHealth(c);
  shownLeader = await readLeader(c);
  await c.open("cluster");
  await c.click("Transfer leadership…");
  await c.page.getByRole("heading", { name: `Transfer leadership from ${shownLeader}?` }).waitFor();
}

export const actions: readonly ActionRow[] = [
  {
    action: "transfer-leadership",
    async prepare(c) {
      await openTransfer(c);
      return c.button("Transfer leadership");
    },
    read: readLeader,
    isDone: (leader) => leader !== shownLeader,
    async conflict(c) {
      await c.api.operator.transferLeader();
      await c.agents.waitForLeader();
    },
    afterConflict: "refused",
    cleanUp: waitForHealth,
  },
  {
    action: "generate-peering-token",
    async prepare(c) {
      await fillPeering(c, "Generate a token…");
      return c.button("Generate");
    },
    read: readPeering,
    isDone: exists,
    conflict: generate,
    afterConflict: "refused",
    cleanUp: deletePeering,
  },
  {
    action: "establish-peering",
    async prepare(c) {
      const { peering } = await (west ??= startWest());
      await fillPeering(c, "Establish with a token…");
      const token = await peering.generateToken({ PeerName: c.name });
      await c.page.getByLabel("Token", { exact: true }).fill(token);
      return c.button("Establish");
    },
    read: readPeering,
    isDone: exists,
    conflict: generate,
    afterConflict: "refused",
    cleanUp: deletePeering,
  },
  {
    action: "delete-peering",
    async prepare(c) {
      await openDeletion(c);
      return c.button("Delete");
    },
    read: readPeering,
    isDone: (state) => !exists(state),
    async conflict(c) {
      await deletePeering(c);
      await generate(c);
    },
    afterConflict: "refused",
    cleanUp: deletePeering,
  },
];

export const privacy: readonly PrivacyRow[] = [
  { covers: ["cluster", "TransferLeadership"], open: openTransfer, hasNoMarker: true },
  {
    covers: ["datacenters"],
    async open(c) {
      await c.open("datacenters");
      await c.page.getByRole("main").getByText("dc2").first().waitFor();
    },
    hasNoMarker: true,
  },
  {
    covers: ["peerings", "Details"],
    open: (c) => openDeletion(c, c.marker),
    cleanUp: deletePeering,
  },
  {
    covers: ["PeeringDialog"],
    async open(c) {
      await fillPeering(c, "Establish with a token…");
      await c.page.getByLabel("Token", { exact: true }).fill(c.marker);
    },
  },
  {
    covers: ["GeneratedToken"],
    async open(c) {
      await fillPeering(c, "Generate a token…", c.marker);
      await c.click("Generate");
      await c.click("Show");
    },
    cleanUp: (c) => deletePeering({ ...c, name: c.marker }),
  },
];
