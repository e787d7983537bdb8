/**
 * Creates, establishes and deletes peerings, on the leader (Consul: agent/rpc/peering/service.go).
 *
 *     accepting cluster                                    dialing cluster
 *     generateToken: establishment secret    -- token -->  establish
 *     exchangeSecret: pending secret         <-- secret --
 *     the first stream makes it active       <-- stream -- active secret
 */
import { createHash, timingSafeEqual } from "node:crypto";
import { formatErrorList, messageOf, refused, RollcallError } from "../../errors/index.ts";
import { goQuote, timeAt } from "../../encoding/go/index.ts";
import { GrpcError } from "../../grpc/index.ts";
import {
  addressesToDial,
  createUuid,
  dialsPeer,
  isActivePeering,
  isMarkedForDeletion,
  Peering,
  PEERING_STATE,
  peeringServerName,
  SecretsWriteRequest,
  validateMetadata,
  type Timestamp,
} from "../../model/index.ts";
import { deadlineSignal, ioTimeout, pause } from "../../platform/index.ts";
import { PEERING, type Methods } from "../../rpc/index.ts";
import type { PeeringWrites } from "../endpoints/index.ts";
import { channelsToPeer } from "./dial-peer.ts";
import {
  gatewaysToDial,
  ownAddresses,
  ownRemote,
  peersThroughGateways,
  type PeeringServer,
} from "./peering-server.ts";
import { decodeToken, encodeToken, parseAddress } from "./peering-token.ts";

/** Matches a valid name of a peer: a DNS label in lower case. */
const PEER_NAME = /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/;
/**
 * The time for which the exchange of secrets is retried, while mesh gateways get their route to the
 * peer. Each address is tried at least once.
 */
const EXCHANGE_WITHIN_MS = 4000;
const EXCHANGE_RETRY_MS = 150;
/**
 * The timeout of one request for the stream's secret. It is long, because the peer can be waiting
 * for a leader.
 */
const EXCHANGE_TIMEOUT_MS = 10_000;

type Secrets = Partial<SecretsWriteRequest>;
type Meta = Readonly<Record<string, string>> | null;

/**
 * Returns the handlers of the methods that change peerings.
 *
 * @param createCa creates the certificate authority, if no leader has done so
 */
export function peeringWrites(server: PeeringServer, createCa: () => Promise<void>): PeeringWrites {
  return {
    generateToken: (args) => createCa().then(() => generateToken(server, args)),
    establish: (args) => createCa().then(() => establish(server, args)),
    exchangeSecret: (args) => exchangeSecret(server, args),
    delete: async ({ Name }) => {
      const known = server.store.view().peerings.find(Name);
      if (known === undefined || isMarkedForDeletion(known)) return {};
      const { ID, PeerServerAddresses, ManualServerAddresses } = known;
      const kept = { ID, Name: known.Name, PeerServerAddresses, ManualServerAddresses };
      const DeletedAt = toTimestamp(server.platform.clock.wallMs());
      await write(server, { ...Peering.zero, ...kept, State: PEERING_STATE.deleting, DeletedAt });
      return {};
    },
  };
}

export function toTimestamp(wallMs: number): Timestamp {
  const { unixSeconds: seconds, nanoseconds: nanos } = timeAt(wallMs);
  return { seconds, nanos };
}

const digestOf = (secret: string): Buffer => createHash("sha256").update(secret).digest();

/**
 * Returns whether the given secret is the known one. It takes the same time for all wrong secrets.
 */
export const isSecret = (known: string | undefined, given: string): boolean =>
  Boolean(known) && timingSafeEqual(digestOf(known ?? ""), digestOf(given));

const newId = ({ platform }: PeeringServer): string => createUuid(platform.random.bytes(16));

export const write = (server: PeeringServer, peering: Peering, secrets?: Secrets): Promise<void> =>
  server.apply({
    type: "PeeringWrite",
    body: {
      Peering: peering,
      Secrets: secrets && { ...SecretsWriteRequest.zero, ...secrets, PeerID: peering.ID },
    },
  });

/** Returns the stored peering with this name, or a new one, with the metadata if any is given. */
function prepare(server: PeeringServer, Name: string, Meta: Meta, isDialer: boolean): Peering {
  if (!PEER_NAME.test(Name)) {
    throw refused(
      `${Name} is not a valid peer name: a valid peering name must consist of lower case alphanumeric characters or '-', and must start and end with an alphanumeric character`,
    );
  }
  const fault = validateMetadata(Meta, { allowConsulPrefix: false });
  if (fault !== undefined) throw refused(`meta tags failed validation: ${fault}`);
  const known = server.store.view().peerings.find(Name);
  if (known !== undefined && isMarkedForDeletion(known)) {
    throw refused(`the peering ${goQuote(Name)} is still being deleted; try again in a moment`);
  }
  if (known !== undefined && dialsPeer(known) !== isDialer) {
    const reason = isDialer
      ? "there is an existing peering expecting to be dialed"
      : "there is already an established peering";
    throw refused(`cannot create peering with name: ${goQuote(Name)}; ${reason}`);
  }
  const peering = known ?? { ...Peering.zero, ID: newId(server), Name };
  const entries = Object.entries(Meta ?? {}).map(([key, value]) => ({ key, value }));
  return entries.length === 0 ? peering : { ...peering, Meta: entries };
}

function ownIdentity({ store, config }: PeeringServer): { ServerName: string; CA: string[] } {
  const { TrustDomain, Roots } = store.view().ca.publicRoots();
  if (!Roots?.length) throw refused("CA has not finished initializing");
  return {
    ServerName: peeringServerName(config.datacenter, TrustDomain),
    CA: Roots.map(({ RootCert }) => `${RootCert.trimEnd()}\n`),
  };
}

/**
 * Creates a peering token, which replaces any earlier token of the peering. An established stream
 * continues until the peer uses the new token.
 */
async function generateToken(
  server: PeeringServer,
  { Name, Meta, ServerExternalAddresses }: Methods["Peering.GenerateToken"]["args"],
): Promise<{ PeeringToken: string }> {
  const peering = prepare(server, Name, Meta, false);
  const identity = ownIdentity(server);
  const view = server.store.view();
  const ServerAddresses = ownAddresses(view);
  const external = (ServerExternalAddresses ?? []).filter(parseAddress);
  if (ServerAddresses.length + external.length === 0) {
    throw refused(
      peersThroughGateways(view)
        ? "servers are configured to PeerThroughMeshGateways, but no mesh gateway instances are registered"
        : "no server has a port for peers: set ports.grpc_tls on all servers",
    );
  }
  if (!isActivePeering(peering)) await revokeSecrets(server, peering.ID);
  const Secret = newId(server);
  const State = isActivePeering(peering) ? PEERING_STATE.undefined : PEERING_STATE.pending;
  await write(server, { ...peering, State }, { GenerateToken: { Secret } });
  const remote = ownRemote(server);
  const PeeringToken = encodeToken({
    ...identity,
    ManualServerAddresses: external.length === 0 ? null : external,
    ServerAddresses,
    PeerID: peering.ID,
    EstablishmentSecret: Secret,
    Remote: { ...remote, Locality: remote.Locality ?? null },
  });
  return { PeeringToken };
}

/**
 * Replaces the secrets that a terminated peering has kept from its former peer. Only an exchange
 * replaces secrets, so this writes the steps of an exchange that no peer sees.
 */
async function revokeSecrets(server: PeeringServer, PeerID: string): Promise<void> {
  const [EstablishmentSecret, Secret] = [newId(server), newId(server)];
  for (const step of [
    { GenerateToken: { Secret: EstablishmentSecret } },
    { ExchangeSecret: { EstablishmentSecret, Secret } },
    { PromotePending: { Secret } },
  ]) {
    const body = { ...SecretsWriteRequest.zero, PeerID, ...step };
    await server.apply({ type: "PeeringSecretsWrite", body });
  }
}

async function exchangeSecret(
  server: PeeringServer,
  { PeerID, EstablishmentSecret }: Methods["Peering.ExchangeSecret"]["args"],
): Promise<{ StreamSecret: string }> {
  const known = server.store.view().peerings.secrets(PeerID)?.Establishment?.SecretID;
  if (!isSecret(known, EstablishmentSecret)) {
    throw new RollcallError("request/forbidden", "invalid peering establishment secret");
  }
  const ExchangeSecret = { EstablishmentSecret, Secret: newId(server) };
  const body = { ...SecretsWriteRequest.zero, PeerID, ExchangeSecret };
  await server.apply({ type: "PeeringSecretsWrite", body });
  return { StreamSecret: ExchangeSecret.Secret };
}

async function establish(
  server: PeeringServer,
  { Name, Meta, PeeringToken }: Methods["Peering.Establish"]["args"],
): Promise<object> {
  const token = decodeToken(PeeringToken);
  const former = prepare(server, Name, Meta, true);
  if (token.ServerName === ownIdentity(server).ServerName) {
    throw refused(`cannot create a peering within the same cluster ${goQuote(token.ServerName)}`);
  }
  const peering: Peering = {
    ...former,
    State: PEERING_STATE.undefined,
    PeerID: token.PeerID,
    PeerCAPems: token.CA ?? [],
    PeerServerName: token.ServerName,
    PeerServerAddresses: token.ServerAddresses ?? [],
    ManualServerAddresses: token.ManualServerAddresses ?? [],
    Remote: { ...token.Remote, Locality: token.Remote.Locality ?? undefined },
  };
  const gateways = gatewaysToDial(server.store.view());
  // Mesh gateways have routes only to stored peers, so with gateways the peering is stored first,
  // and restored after a failure. Without gateways nothing is stored yet, so an invalid token
  // changes nothing.
  const restore = gateways.length > 0 ? await writeRoute(server, peering) : undefined;
  let Secret: string;
  try {
    Secret = await requestSecret(server, peering, token.EstablishmentSecret, gateways);
  } catch (error) {
    await restore?.();
    throw error;
  }
  await write(server, { ...peering, State: PEERING_STATE.establishing }, { Establish: { Secret } });
  return {};
}

const routeOf = ({ PeerServerName, PeerServerAddresses, ManualServerAddresses }: Peering) => ({
  PeerServerName,
  PeerServerAddresses,
  ManualServerAddresses,
});

/**
 * Stores the route to a peer. A stored peering keeps its certificate authorities, so that no other
 * cluster receives its secret.
 *
 * @returns a function that restores the stored peering, unless it has ended or has a new secret
 */
async function writeRoute(server: PeeringServer, peering: Peering): Promise<() => Promise<void>> {
  const read = () => {
    const { peerings } = server.store.view();
    return [peerings.byId(peering.ID), peerings.secrets(peering.ID)] as const;
  };
  const [former, formerSecrets] = read();
  const State = PEERING_STATE.establishing;
  await write(server, { ...(former ?? peering), ...routeOf(peering), State });
  return async () => {
    const [current, secrets] = read();
    if (!former || !current || !isActivePeering(current) || secrets !== formerSecrets) return;
    await write(server, { ...current, ...routeOf(former), State: former.State });
  };
}

/** Tries the gateways first, and then the addresses of the peer. */
async function requestSecret(
  server: PeeringServer,
  peering: Peering,
  EstablishmentSecret: string,
  gateways: readonly string[],
): Promise<string> {
  const { clock } = server.platform;
  const { path, request, response } = PEERING["Peering.ExchangeSecret"].grpc;
  const message = request.encode({ PeerID: peering.PeerID, EstablishmentSecret });
  const { signal: never } = new AbortController();
  const errors = new Set<string>();
  const onFailure = (address: string, error: unknown): void => {
    const through = `through address ${goQuote(address)}`;
    errors.add(`failed to exchange peering secret ${through}: ${messageOf(error)}`);
  };
  for (const addresses of [gateways, addressesToDial(peering)]) {
    const end = clock.now() + EXCHANGE_WITHIN_MS;
    while (addresses.length > 0 && clock.now() < end) {
      const channels = channelsToPeer(server, peering, addresses, { signal: never, onFailure });
      for await (const [address, connected] of channels) {
        try {
          using channel = connected;
          using deadline = deadlineSignal(clock, EXCHANGE_TIMEOUT_MS, { timeoutError: ioTimeout });
          const reply = await channel.unary({ path }, message, deadline.signal);
          return response.decode(reply.response).StreamSecret;
        } catch (error) {
          if (error instanceof GrpcError && error.status === "permissionDenied") {
            const text = `a new peering token must be generated: ${error.description}`;
            throw new RollcallError("request/forbidden", text);
          }
          onFailure(address, error);
        }
      }
      await pause(clock, EXCHANGE_RETRY_MS, never);
    }
  }
  throw refused(formatErrorList([...errors]));
}
