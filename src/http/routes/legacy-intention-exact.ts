/**
 * Intentions by their names, on servers that know them only by ID: those of Consul 1.8, and older
 * ones of Rollcall.
 */
import { reasonOf, refused } from "../../errors/index.ts";
import { foldedNamesOf, unenforceableFieldsOf, type Intention } from "../../model/index.ts";
import { DEFAULT_QUERY, type QueryOptions } from "../../rpc/index.ts";
import { tokenOf } from "../query-options.ts";
import { sendRead } from "../read.ts";
import type { HttpRequest } from "../request.ts";
import { applyIntention } from "./intention.ts";

/** Whether a server has refused a request by names, because it has no ID. */
export const isIdRequired = (error: unknown): boolean =>
  reasonOf(error) === "intention-id-required";

export async function findInList(request: HttpRequest, names: Intention, options: QueryOptions) {
  const { value, meta } = await sendRead(request, "Intention.List", { ...options, Filter: "" });
  const { source, destination } = foldedNamesOf(names);
  const Intentions = value.Intentions.filter(
    (one) =>
      one.SourcePeer === names.SourcePeer &&
      foldedNamesOf(one).source === source &&
      foldedNamesOf(one).destination === destination,
  );
  return { value: { Intentions }, meta };
}

export async function applyById(
  request: HttpRequest,
  op: "upsert" | "delete",
  given: Intention,
): Promise<void> {
  const [field] = unenforceableFieldsOf(given);
  if (field !== undefined) throw refused(`The servers do not support ${field}: upgrade them`);
  const options = {
    ...DEFAULT_QUERY,
    Datacenter: request.query.get("dc"),
    Token: tokenOf(request),
  };
  const write = async (): Promise<void> => {
    const ID = (await findInList(request, given, options)).value.Intentions[0]?.ID ?? "";
    if (ID !== "") await applyIntention(request, op === "delete" ? op : "update", { ...given, ID });
    else if (op === "upsert") await applyIntention(request, "create", given);
  };
  try {
    await write();
  } catch (error) {
    // Another request has just created or deleted the intention, so try once more.
    const reason = reasonOf(error);
    if (reason !== "intention-exists" && reason !== "intention-missing") throw error;
    await write();
  }
}
