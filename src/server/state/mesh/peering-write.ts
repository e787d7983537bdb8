/**
 * Log commands 35 to 40, of peerings, their secrets and their trust bundles, and 42, of resources
 * (Consul: agent/consul/state/peering.go, internal/storage/inmem). Only Consul leaders propose
 * resources.
 */
import { refused } from "../../../errors/index.ts";
import { goQuote } from "../../../encoding/go/index.ts";
import {
  dialsPeer,
  isActivePeering,
  isMarkedForDeletion,
  Peering,
  PEERING_STATE,
  PeeringSecrets,
  Resource,
  TrustBundle,
  type PeeringKey,
  type PeeringWriteRequest,
  type ResourceRequest,
  type SecretsWriteRequest,
  type TrustBundleWriteRequest,
} from "../../../model/index.ts";
import { foldCase } from "../keys.ts";
import { withSortedMeta } from "../snapshot-codecs.ts";
import { indexRow } from "../tables.ts";
import type { WriteTx } from "../write-tx.ts";

const { deleting, terminated, pending } = PEERING_STATE;

const hasRemote = ({ Remote }: Peering): boolean =>
  Boolean(
    Remote?.Partition || Remote?.Datacenter || Remote?.Locality?.Region || Remote?.Locality?.Zone,
  );

const peeringNamed = (tx: WriteTx, name: string): Peering | undefined =>
  tx.tables.peerings.index("byName").get(foldCase(name));

function putPeering(tx: WriteTx, peering: Peering): void {
  tx.put(tx.tables.peerings, withSortedMeta({ ...peering, ModifyIndex: tx.index }));
  tx.bump(indexRow.peerings);
}

export function writePeering(tx: WriteTx, request: PeeringWriteRequest): void {
  const { Peering: given = Peering.zero, Secrets } = request;
  if (given.ID === "" || given.Name === "") throw refused("Missing Peering ID or Name");
  if ((given.State === deleting) !== isMarkedForDeletion(given)) {
    throw refused("A peering has a deletion time exactly in the state DELETING");
  }
  const known = peeringNamed(tx, given.Name);
  const peering = known === undefined ? newPeering(tx, given) : updatedPeering(known, given);
  if (peering === undefined) return;
  if (!isActivePeering(peering)) tx.remove(tx.tables.peeringSecrets, foldCase(peering.ID));
  putPeering(tx, peering);
  if (Secrets !== undefined) writePeeringSecrets(tx, Secrets);
}

function newPeering(tx: WriteTx, given: Peering): Peering {
  if (tx.tables.peerings.get(foldCase(given.ID)) !== undefined) {
    throw refused(`A peering already exists with the ID ${goQuote(given.ID)} and a different name`);
  }
  if (!isActivePeering(given)) throw refused("cannot create a new peering marked for deletion");
  return { ...given, State: given.State || pending, CreateIndex: tx.index };
}

/**
 * Returns the record that results from writing a peering that exists already. Returns undefined if
 * the write has no effect.
 */
function updatedPeering(known: Peering, given: Peering): Peering | undefined {
  if (dialsPeer(known) !== dialsPeer(given)) throw refused("Cannot switch peering dialing mode");
  if (known.ID !== given.ID) {
    throw refused(`A peering already exists with the name ${goQuote(given.Name)}`);
  }
  if (known.State === terminated && given.State === terminated) return undefined;
  if (known.State === deleting) {
    if (given.State === deleting || given.State === terminated) return undefined;
    throw refused(MARKED_FOR_DELETION);
  }
  return {
    ...given,
    State: given.State || known.State,
    Remote: hasRemote(known) && !hasRemote(given) ? known.Remote : given.Remote,
    StreamStatus: undefined,
    CreateIndex: known.CreateIndex,
  };
}
const MARKED_FOR_DELETION = "cannot write to peering that is marked for deletion";

export function deletePeering(tx: WriteTx, { Key: name }: PeeringKey): void {
  const known = peeringNamed(tx, name);
  if (known === undefined) return;
  if (isActivePeering(known)) {
    throw refused("cannot delete a peering without first marking for deletion");
  }
  tx.remove(tx.tables.peerings, foldCase(known.ID));
  tx.bump(indexRow.peerings);
}

export function terminatePeering(tx: WriteTx, { Key: id }: PeeringKey): void {
  const known = tx.tables.peerings.get(foldCase(id));
  if (known !== undefined) putPeering(tx, { ...known, State: terminated });
}

export function writePeeringSecrets(tx: WriteTx, request: SecretsWriteRequest): void {
  const { PeerID, GenerateToken, ExchangeSecret, PromotePending, Establish } = request;
  const secret = (GenerateToken ?? ExchangeSecret ?? PromotePending ?? Establish)?.Secret;
  if (secret === undefined) return;
  const peering = tx.tables.peerings.get(foldCase(PeerID));
  if (secret === "" || peering === undefined || dialsPeer(peering) !== (Establish !== undefined)) {
    throw refused(`invalid secret write request for the peering ${goQuote(PeerID)}`);
  }
  if ((GenerateToken ?? ExchangeSecret) !== undefined && isAccepted(tx, secret)) {
    throw refused("peering secret is already in use, retry the operation");
  }
  const table = tx.tables.peeringSecrets;
  const known = table.get(foldCase(PeerID)) ?? { ...PeeringSecrets.zero, PeerID };
  tx.put(table, { ...known, ...changedSecrets(known, request, secret) });
}

function changedSecrets(
  { Establishment, Stream }: PeeringSecrets,
  { GenerateToken, ExchangeSecret, PromotePending }: SecretsWriteRequest,
  secret: string,
): Partial<PeeringSecrets> {
  if (GenerateToken !== undefined) return { Establishment: { SecretID: secret } };
  if (ExchangeSecret !== undefined) {
    if (!Establishment?.SecretID || Establishment.SecretID !== ExchangeSecret.EstablishmentSecret) {
      throw refused("invalid establishment secret");
    }
    const ActiveSecretID = Stream?.ActiveSecretID ?? "";
    return { Establishment: undefined, Stream: { ActiveSecretID, PendingSecretID: secret } };
  }
  if (PromotePending !== undefined && Stream?.PendingSecretID !== secret) {
    throw refused("invalid pending stream secret");
  }
  return { Stream: { ActiveSecretID: secret, PendingSecretID: "" } };
}

/** Returns whether a peer can authenticate with the secret here. */
const isAccepted = ({ tables }: WriteTx, secret: string): boolean =>
  tables.peeringSecrets.rows.values().some(({ PeerID, Establishment, Stream }) => {
    const peering = tables.peerings.get(foldCase(PeerID));
    const secrets = [Establishment?.SecretID, Stream?.ActiveSecretID, Stream?.PendingSecretID];
    return secrets.includes(secret) && (peering === undefined || !dialsPeer(peering));
  });

export function writeTrustBundle(tx: WriteTx, request: TrustBundleWriteRequest): void {
  const { Bundle = TrustBundle.zero } = request;
  const peering = peeringNamed(tx, Bundle.PeerName);
  if (peering === undefined) {
    throw refused(`cannot write peering trust bundle for unknown peering ${Bundle.PeerName}`);
  }
  if (peering.State === deleting) throw refused(MARKED_FOR_DELETION);
  const PeerCAPems = Bundle.RootPEMs.map((pem) => (/^$|\n$/.test(pem) ? pem : `${pem}\n`));
  putPeering(tx, { ...peering, PeerCAPems });
  const table = tx.tables.trustBundles;
  const CreateIndex = table.get(foldCase(Bundle.PeerName))?.CreateIndex ?? tx.index;
  tx.put(table, { ...Bundle, CreateIndex, ModifyIndex: tx.index });
  tx.bump(indexRow.trustBundles);
}

export function deleteTrustBundle(tx: WriteTx, { Key: name }: PeeringKey): void {
  const removed = tx.remove(tx.tables.trustBundles, foldCase(name));
  if (removed !== undefined) tx.bump(indexRow.trustBundles);
}

/**
 * Writes or deletes a resource. Both operations require its current version, which is the index of
 * its last write.
 */
export function applyResource(tx: WriteTx, request: ResourceRequest): void {
  const table = tx.tables.resources;
  const given = request.write?.resource ?? request.delete ?? Resource.zero;
  const key = table.keyOf(given);
  const known = table.get(key);
  const isSameResource = known?.id?.uid === given.id?.uid;
  if (request.write === undefined && !isSameResource) return;
  if ((known?.version ?? "") !== given.version || (known !== undefined && !isSameResource)) {
    throw refused("CAS operation failed because the given version doesn't match what is stored");
  }
  if (request.write === undefined) tx.remove(table, key);
  else tx.put(table, { ...given, version: String(tx.index) });
}
