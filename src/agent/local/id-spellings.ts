/**
 * Keeps the IDs of services and checks distinct in the catalog.
 *
 * The catalog ignores the case of IDs, so a new service or check `db1` would replace `Db1` there.
 * The API refuses it. A definition of the configuration gets a warning, because otherwise a caller
 * of the API could prevent a reload. An ID that the agent already has passes.
 */
import { RollcallError } from "../../errors/index.ts";
import { foldCase } from "../../model/index.ts";
import type { Origin } from "./local-state.ts";
import type { RegistrationContext } from "./registration-context.ts";

type Context = Pick<RegistrationContext, "state" | "logger">;

/**
 * Checks that no new service has an ID that differs from a registered one only in case.
 *
 * @throws {RollcallError} `request/bad`
 */
export function requireDistinctServiceIds(
  context: Context,
  ids: readonly string[],
  origin: Origin,
): void {
  const { state } = context;
  for (const id of ids) {
    const [other] = state.services.has(id) ? [] : state.servicesWithSameId(id);
    if (other !== undefined) report(context, origin, "Service", [id, other.service.ID]);
  }
}

/**
 * Checks that no new check has an ID that differs from a registered one only in case.
 *
 * @param replaced the IDs of the services that lose all checks except those of `ids`
 * @throws {RollcallError} `request/bad`
 */
export function requireDistinctCheckIds(
  context: Context,
  ids: readonly string[],
  origin: Origin,
  replaced: readonly string[] = [],
): void {
  const { state } = context;
  const keptSpellingOf = (id: string): string | undefined =>
    state.checksWithSameId(id).find(({ check }) => !replaced.includes(check.ServiceID))?.check
      .CheckID;
  const existing = ids.filter((id) => state.checks.has(id));
  const spellings = new Map(existing.map((id) => [foldCase(id), id]));
  for (const id of ids) {
    if (state.checks.has(id)) continue;
    const first = spellings.get(foldCase(id)) ?? keptSpellingOf(id) ?? id;
    spellings.set(foldCase(id), first);
    if (first !== id) report(context, origin, "Check", [id, first]);
  }
}

function report(
  { logger }: Context,
  origin: Origin,
  kind: "Service" | "Check",
  [id, other]: readonly [string, string],
): void {
  const text = `${kind} ID "${id}" differs only in case from "${other}", and the catalog can hold only one of them. Choose another ID, or remove the other ${kind.toLowerCase()}`;
  if (origin === "api") throw new RollcallError("request/bad", text);
  logger.warn(text);
}
