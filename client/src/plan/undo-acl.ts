/**
 * The parts of an undo that only policies, roles and binding rules need. Their IDs identify them,
 * because their names can change.
 */
import type { StateChange } from "../endpoints.ts";
import { UndoError, unlessMissing } from "../errors.ts";
import type { CallOptions } from "../request.ts";
import type { Transport } from "../transport.ts";

type Call = Omit<CallOptions, "consistency"> & { readonly dc?: string };
type Links = readonly Readonly<{ ID: string; Name: string }>[] | null;
/** The fields that the undo reads. A token in the history has only its links. */
interface AclRecord {
  readonly ModifyIndex: number;
  readonly Rules?: string;
  readonly Policies?: Links;
  readonly Roles?: Links;
}

/**
 * By the start of the name in the history: the endpoint that reads the record, and its field in a
 * restore.
 */
const TYPES = {
  policy: ["GET /v1/acl/policy/:policy", "Policy"],
  role: ["GET /v1/acl/role/:role", "Role"],
  "binding-rule": ["GET /v1/acl/binding-rule/:rule", "BindingRule"],
} as const;
const READ = { consistency: "consistent" } as const;

/**
 * @param name such as `policy/web`
 * @throws {UndoError} for a token or an auth method
 */
function typeOf(name: string) {
  const [type = ""] = name.split("/");
  if (type in TYPES) return TYPES[type as keyof typeof TYPES];
  const text = `the request changed ${name}; changes to tokens and auth methods cannot be undone, because the history never records their secrets`;
  throw new UndoError("unsupported", text);
}

/**
 * @throws {UndoError} unless the change is that of a policy, role or binding rule, and has its ID
 */
export function requireAclUndo({ Name, ID }: StateChange): void {
  typeOf(Name);
  if (ID) return;
  const text = `the history has neither the ID nor the content of ${Name}, only its name`;
  throw new UndoError("withheld", text);
}

/**
 * Returns the current record and the restored one for display, the index of the current one, and
 * the names of the deleted policies that a restored role has.
 *
 * @param previous JSON; undefined if the undo deletes the record
 */
export async function readAclVersions(
  transport: Transport,
  { Name, ID = "" }: StateChange,
  previous: string | undefined,
  call: Call,
) {
  const reading = transport.call(typeOf(Name)[0], { ...call, ...READ, path: ID });
  const current = (await unlessMissing(reading))?.value as AclRecord | undefined;
  let restored = previous === undefined ? undefined : (JSON.parse(previous) as AclRecord);
  const deletedPolicies: string[] = [];
  if (restored?.Policies) {
    // A read of a role omits its deleted policies, and has the current names of the others.
    const { value } = await transport.call("GET /v1/acl/policies", { ...call, ...READ });
    const Policies = restored.Policies.flatMap((link) => {
      const policy = value?.find((one) => one.ID === link.ID);
      if (policy === undefined) deletedPolicies.push(link.Name);
      return policy ? [{ ID: link.ID, Name: policy.Name }] : [];
    });
    restored = { ...restored, Policies };
  }
  const modifyIndex = current?.ModifyIndex ?? 0;
  return { current: format(current), restored: format(restored), modifyIndex, deletedPolicies };
}

/**
 * Returns indented JSON without the fields that servers set. The rules follow it, so that a
 * difference shows their lines.
 */
function format(record: AclRecord | undefined): Uint8Array | undefined {
  if (record === undefined) return undefined;
  const fields = Object.entries(record).filter(
    ([field, value]) =>
      !/^(Rules|Hash|\w+Index)$/.test(field) && !(Array.isArray(value) && value.length === 0),
  );
  const json = JSON.stringify(Object.fromEntries(fields), undefined, 2);
  return new TextEncoder().encode(record.Rules ? `${json}\n${record.Rules}` : json);
}

/**
 * Writes `body`, or without one deletes the record.
 *
 * @returns false if the record has another index
 */
export async function restoreAcl(
  transport: Transport,
  step: Readonly<{ name: string; id: string; modifyIndex: number; body?: string | undefined }>,
  { DryRun, ...call }: Call & { readonly DryRun: boolean },
): Promise<boolean> {
  const { name, id: ID, modifyIndex: Index, body: json } = step;
  const record: unknown = json === undefined ? { ID } : JSON.parse(json);
  const body = { [typeOf(name)[1]]: record, Index, Delete: json === undefined, DryRun };
  return (await transport.call("PUT /v1/acl/restore", { ...call, body })).value;
}

/**
 * Says that a deleted record applies to its tokens again, and returns a warning for each token and
 * role that had it, and was updated since. Each update removes the links to deleted records. The
 * undo does not add them again, because the author of the update may have replaced them on purpose.
 *
 * @param later the changes after the deletion, newest first
 */
export function describeLinks(
  { name, id }: Readonly<{ name: string; id: string }>,
  later: readonly StateChange[],
  textOf: (row: StateChange) => string,
): readonly string[] {
  const [type] = name.split("/");
  const warnings = new Map<string, string>();
  if (type === "binding-rule") return [];
  for (const row of later.toReversed()) {
    const [owner, accessor] = row.Name.split("/");
    if (owner !== "token" && (owner !== "role" || type === "role")) continue;
    const key = row.ID ?? row.Name;
    if (row.Action === "deleted") warnings.delete(key);
    if (row.Action !== "changed") continue;
    const { Policies, Roles } = row.Previous ? (JSON.parse(textOf(row)) as AclRecord) : UNKNOWN;
    if (row.Previous && !(type === "role" ? Roles : Policies)?.some(({ ID }) => ID === id)) {
      continue;
    }
    if (!row.Previous && warnings.has(key)) continue;
    const command =
      owner === "token"
        ? `token update -accessor-id=${accessor} -append-${type}-id=${id}`
        : `role update -id=${row.ID} -policy-id=${id}`;
    const loss = row.Previous ? "has lost" : "may have lost";
    warnings.set(
      key,
      `${row.Name} was updated after the deletion, and so ${loss} ${name}. To add it again after the undo, run: rollcall acl ${command}`,
    );
  }
  const regained = `All tokens that had ${name} get its permissions back, unless they were updated since.`;
  return [regained, ...warnings.values()];
}
const UNKNOWN: AclRecord = { ModifyIndex: 0 };
