/**
 * The owners that records can get from commands in flight: proposed, but not applied yet. A write
 * is authorized before its command is proposed, and applied after all those commands. So it needs
 * the permissions for these owners, too: otherwise it could replace a record that another caller
 * creates meanwhile. Consul checks only the applied state. `CheckOwners` needs the owners of checks
 * even without ACLs.
 */
import {
  foldCase,
  isTxnWrite,
  type Command,
  type HealthCheck,
  type Node,
  type NodeService,
  type RegisterRequest,
  type TxnOp,
} from "../../model/index.ts";
import { hashableKeyOf } from "../../platform/index.ts";
import { nodeOf, type Store } from "../state/index.ts";
import type { PendingRecords } from "./access-rule.ts";
import { changesNode, idOfCheck, idOfService } from "./affected-records.ts";
import { hasName } from "./prepared-query.ts";

const NONE: readonly string[] = [];

/**
 * A record, and the owner that a command gives it. For a node, the second part is its data as JSON.
 */
type Claim = readonly [record: string, owner: string];

/**
 * Returns a map key for a record. It contains the length of the name, because the name and the ID
 * can contain any character, so no separator would be safe.
 */
const recordKey = (kind: string, name: string, id = ""): string =>
  hashableKeyOf(`${kind} ${foldCase(name).length} ${foldCase(name)}${foldCase(id)}`);

export class PendingOwners implements PendingRecords {
  readonly #store: Pick<Store, "view">;
  /** The number of commands in flight that give a record an owner, by record and then by owner. */
  readonly #counts = new Map<string, Map<string, number>>();

  constructor(store: Pick<Store, "view">) {
    this.#store = store;
  }

  /** Returns `apply`, extended to record the commands in flight. */
  track<T, S>(apply: (command: Command, stamp?: S) => Promise<T>): typeof apply {
    return (command, stamp) => {
      const claims = this.#claimsOf(command);
      const result = apply(command, stamp);
      if (claims.length === 0) return result;
      this.#count(claims, 1);
      const settled = (): void => this.#count(claims, -1);
      result.then(settled, settled);
      return result;
    };
  }

  namesOfService(node: string, id: string): readonly string[] {
    return this.#owners("service", node, id);
  }

  serviceIdsOfCheck(node: string, id: string): readonly string[] {
    return this.#owners("check", node, id);
  }

  namesOfNode(id: string): readonly string[] {
    return this.#owners("node ID", id);
  }

  namesOfQuery(id: string): readonly string[] {
    return this.#owners("query", id);
  }

  mayChangeNode(node: Node): boolean {
    const versions = this.#counts.get(recordKey("node", node.Node));
    if (versions === undefined) return false;
    return [...versions.keys()].some((json) => changesNode(JSON.parse(json) as Node, node));
  }

  mayRemoveNode(name: string): boolean {
    return this.#counts.has(recordKey("removed", name));
  }

  #owners(kind: string, name: string, id?: string): readonly string[] {
    const owners = this.#counts.get(recordKey(kind, name, id));
    if (owners === undefined) return NONE;
    return [...owners.keys()];
  }

  #count(claims: readonly Claim[], change: 1 | -1): void {
    for (const [record, owner] of claims) {
      const owners = this.#counts.get(record) ?? new Map<string, number>();
      const count = (owners.get(owner) ?? 0) + change;
      if (count === 0) owners.delete(owner);
      else owners.set(owner, count);
      if (owners.size === 0) this.#counts.delete(record);
      else this.#counts.set(record, owners);
    }
  }

  #claimsOf({ type, body }: Command): readonly Claim[] {
    if (type === "Register") return this.#claimsOfRegistration(body);
    if (type === "Txn") return (body.Ops ?? []).flatMap((op) => this.#claimsOfOperation(op));
    if (type === "Deregister" && body.ServiceID === "" && body.CheckID === "") {
      return [removal(body.Node)];
    }
    if (type === "PreparedQuery" && body.Op !== "delete" && hasName(body.Query)) {
      return [[recordKey("query", body.Query.ID), body.Query.Name]];
    }
    return [];
  }

  #claimsOfRegistration(request: RegisterRequest): readonly Claim[] {
    const { Node: node, Service, Check, Checks } = request;
    const isKept =
      request.SkipNodeUpdate &&
      this.#store.view().node(node) !== undefined &&
      !this.mayRemoveNode(node);
    return [
      ...(isKept ? [] : this.#claimsOfNode(nodeOf(request))),
      ...(Service === null ? [] : [serviceClaim(node, Service)]),
      ...[...(Checks ?? []), ...(Check === null ? [] : [Check])].map((one) =>
        checkClaim(node, one),
      ),
    ];
  }

  #claimsOfOperation(op: TxnOp): readonly Claim[] {
    const { Node, Service, Check } = op;
    if (op.KV !== null || !isTxnWrite(op)) return [];
    if ((Node ?? Service ?? Check)?.Verb.startsWith("delete") === true) {
      return Node === null ? [] : [removal(Node.Node.Node)];
    }
    if (Node !== null) return this.#claimsOfNode(Node.Node);
    if (Service !== null) return [serviceClaim(Service.Node, Service.Service)];
    return Check === null ? [] : [checkClaim(Check.Check.Node, Check.Check)];
  }

  #claimsOfNode(node: Node): readonly Claim[] {
    const { ID, Node: name } = node;
    const claims: Claim[] = [[recordKey("node", name), JSON.stringify(node)]];
    if (ID === "") return claims;
    const previous = this.#store.view().nodeById(ID)?.Node ?? name;
    if (foldCase(previous) !== foldCase(name)) claims.push(removal(previous));
    return [...claims, [recordKey("node ID", ID), name]];
  }
}

const removal = (node: string): Claim => [recordKey("removed", node), ""];

const serviceClaim = (node: string, service: NodeService): Claim => [
  recordKey("service", node, idOfService(service)),
  service.Service,
];

const checkClaim = (node: string, check: HealthCheck): Claim => [
  recordKey("check", node, idOfCheck(check)),
  check.ServiceID,
];
