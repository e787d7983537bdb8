/** The file `cluster.json`, which has what the configuration files and certificates cannot say. */
import { messageOf } from "../../../errors/index.ts";
import { readOptionalText } from "../../../limits/index.ts";
import { int, jsonDecoder, list, map, struct, text } from "../../../model/index.ts";
import type { Disk } from "../../../platform/index.ts";
import { Failure } from "../../base/command.ts";

export const RECORD_FILE = "cluster.json";
/** The layout that `secure init` writes, and to which `secure upgrade` converts a directory. */
export const CURRENT_FORMAT = 1;

/** A server, client, person or service that no longer belongs to the cluster. */
export interface RemovedName {
  /** The path that its directory had, such as `server-3` or `nodes/app-1`, or a service's name. */
  readonly name: string;
  readonly role: "server" | "client" | "person" | "service";
  /** The name of a machine's node, or "". */
  readonly node: string;
  readonly datacenter: string;
  /** The address of a server, or "". */
  readonly address: string;
  /** The SSH destination of a machine, or "". */
  readonly ssh: string;
  /** The IDs of all public keys that it ever had. They are revoked. */
  readonly keys: readonly string[];
  /** The secrets of its tokens, which a restore could bring back. */
  readonly tokens: readonly string[];
}

export interface ClusterRecord {
  /** It is 0 in a directory from 3.0.0 or `secure init -existing`, until a conversion has ended. */
  readonly format: number;
  /** When each datacenter was added to the directory, in milliseconds since 1970. */
  readonly addedAtMs: Readonly<Record<string, number>>;
  /** The identity of each datacenter's marker file, which no copy has (new-datacenter.ts). */
  readonly markers: Readonly<Record<string, string>>;
  /** The datacenters that were created, and that only a restore may create again. */
  readonly created: readonly string[];
  /** The IDs of all pushes, the oldest first. */
  readonly pushes: readonly string[];
  /** The SSH destinations that the operator has given, by the path of the machine's directory. */
  readonly ssh: Readonly<Record<string, string>>;
  /** The IDs of the public keys that were replaced, by the path of their holder's directory. */
  readonly formerKeys: Readonly<Record<string, readonly string[]>>;
  /** The IDs of the public keys in the TLS files that a push last installed, by the same path. */
  readonly installedKeys: Readonly<Record<string, readonly string[]>>;
  readonly removed: readonly RemovedName[];
  /** The IDs of the keys that clients shared before `secure upgrade`, until these are revoked. */
  readonly sharedKeys: readonly string[];
  /** The IDs of the revoked keys that belong to no removed name. */
  readonly revokedKeys: readonly string[];
}

const texts = list(text());
const decode = jsonDecoder(
  struct("ClusterRecord", {
    format: int(),
    addedAtMs: map(int()),
    markers: map(text()),
    created: texts,
    pushes: texts,
    ssh: map(text()),
    formerKeys: map(texts),
    installedKeys: map(texts),
    removed: list(
      struct("RemovedName", {
        name: text(),
        role: text<RemovedName["role"]>(),
        node: text(),
        datacenter: text(),
        address: text(),
        ssh: text(),
        keys: texts,
        tokens: texts,
      }),
    ),
    sharedKeys: texts,
    revokedKeys: texts,
  }),
  // Writing the record again would drop what this version does not know.
  { unknown: "refuse" },
);

/** Returns the content of the file. Each value has its own line, so that Git can merge changes. */
export const encodeRecord = (record: Partial<ClusterRecord>): string =>
  `${JSON.stringify(record, undefined, 2)}\n`;

/**
 * Reads the record. Without the file, it is empty.
 *
 * @throws {Failure} if the file is damaged, or from a later version
 */
export async function readRecord(disk: Disk, root: string): Promise<ClusterRecord> {
  const path = `${root}/${RECORD_FILE}`;
  const json = await readOptionalText(disk, path);
  try {
    const stored = decode(json ?? "{}");
    if (stored.format > CURRENT_FORMAT) throw new Failure("a later version of Rollcall wrote it");
    return {
      format: stored.format,
      addedAtMs: { ...stored.addedAtMs },
      markers: { ...stored.markers },
      created: stored.created ?? [],
      pushes: stored.pushes ?? [],
      ssh: { ...stored.ssh },
      formerKeys: withoutNulls(stored.formerKeys),
      installedKeys: withoutNulls(stored.installedKeys),
      removed: (stored.removed ?? []).map((one) => ({
        ...one,
        keys: one.keys ?? [],
        tokens: one.tokens ?? [],
      })),
      sharedKeys: stored.sharedKeys ?? [],
      revokedKeys: stored.revokedKeys ?? [],
    };
  } catch (error) {
    throw new Failure(`Error reading ${path}: ${messageOf(error)}`);
  }
}

const withoutNulls = (
  lists: Readonly<Record<string, readonly string[] | null>> | null,
): ClusterRecord["formerKeys"] =>
  Object.fromEntries(Object.entries(lists ?? {}).map(([name, keys]) => [name, keys ?? []]));

/** Returns the IDs of all public keys that agents must refuse, sorted. */
export const revokedKeysOf = ({ removed, revokedKeys }: ClusterRecord): readonly string[] =>
  [...new Set([...revokedKeys, ...removed.flatMap(({ keys }) => keys)])].toSorted();
