/** Finds what the arguments of `rollcall secure remove` stand for. */
import type { AclTokenListStub } from "../../model/index.ts";
import { Failure } from "../base/command.ts";
import {
  serversOf,
  type ClusterDirectory,
  type Machine,
  type Person,
  type RemovedName,
} from "./directory/index.ts";
import { descriptionOfService } from "./service-policy.ts";

export type Removal = Readonly<
  | { kind: "holder"; holder: Machine | Person }
  | { kind: "service"; service: string; secrets: readonly string[] }
  /** An earlier run has changed the directory, but maybe not the cluster. */
  | { kind: "recorded"; removed: RemovedName }
>;

/** Returns the name that no other machine, person or service has, such as `users/alice`. */
export function fullNameOf(removal: Removal): string {
  if (removal.kind === "service") return `services/${removal.service}`;
  const { name, role } = removal.kind === "holder" ? removal.holder : removal.removed;
  return role === "service" ? `services/${name}` : name;
}

/**
 * Returns what each name stands for, once.
 *
 * @param tokens those of the cluster, which are the only record of services; undefined if offline
 * @throws {Failure} if a name is unknown or ambiguous, or if no server would be left
 */
export function findRemovals(
  directory: ClusterDirectory,
  names: readonly string[],
  tokens: readonly AclTokenListStub[] | undefined,
): readonly Removal[] {
  const found = names.map((name) => findRemoval(directory, name.replace(/\/$/, ""), tokens));
  const removals = new Map(found.map((removal) => [fullNameOf(removal), removal]));
  for (const datacenter of directory.datacenters) {
    const servers = serversOf(directory, datacenter);
    if (servers.length === 0 || servers.some(({ name }) => !removals.has(name))) continue;
    const whole =
      datacenter === directory.primary ? "" : ` To remove it all, pass datacenters/${datacenter}.`;
    throw new Failure(
      `${datacenter} would have no server left. Add the new servers first, with rollcall secure add-server -offline if the cluster is down.${whole} Nothing was changed.`,
    );
  }
  return [...removals.values()];
}

function findRemoval(
  { root, machines, people, record }: ClusterDirectory,
  given: string,
  tokens: readonly AclTokenListStub[] | undefined,
): Removal {
  if (given === "operator") {
    throw new Failure(
      "Removing the operator would lock you out. If its folder has leaked, run rollcall secure renew -operator.",
    );
  }
  const isGiven = (name: string): boolean => name.toLowerCase() === given.toLowerCase();
  const matches = (removal: Removal): boolean => {
    const name = fullNameOf(removal);
    const named = "holder" in removal ? removal.holder : "removed" in removal && removal.removed;
    const node = named && "node" in named && named.node !== "" ? [named.node] : [];
    return [name, name.slice(name.indexOf("/") + 1), ...node].some(isGiven);
  };

  const service = given.replace(/^services\//, "");
  const secrets = (tokens ?? [])
    .filter(({ Description }) => Description === descriptionOfService(service))
    .map(({ SecretID }) => SecretID);
  const current: Removal[] = [
    ...[...machines, ...people].map((holder) => ({ kind: "holder", holder }) as const),
    ...(secrets.length > 0 ? [{ kind: "service", service, secrets } as const] : []),
  ].filter(matches);
  // A server's name is already its full name, so it must win over a namesake.
  const [first, ...others] = current;
  const exact = current.find((removal) => isGiven(fullNameOf(removal)));
  if (exact === undefined && others.length > 0) {
    throw new Failure(`${given} is ambiguous. Use ${current.map(fullNameOf).join(" or ")}.`);
  }

  const recorded = record.removed.map((removed) => ({ kind: "recorded", removed }) as const);
  const repeated = recorded.findLast(matches);
  // Repeating the removal of a name must not hit a namesake, such as the person `app-1`.
  if (exact === undefined && first && repeated && fullNameOf(first) !== fullNameOf(repeated)) {
    throw new Failure(
      `${given} is ambiguous. Use ${fullNameOf(first)} or ${fullNameOf(repeated)}.`,
    );
  }
  const removal = exact ?? first ?? repeated;
  if (removal !== undefined) return removal;
  throw new Failure(
    `${root} has no server, client or person named ${given}, and ${tokens === undefined ? "-offline can't remove a service" : "the cluster has no token from rollcall secure add-service for it"}. Nothing was changed.`,
  );
}
