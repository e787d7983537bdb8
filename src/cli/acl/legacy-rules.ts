/** Reads the rules of legacy tokens, which have no policies. */
import { translateLegacyRules } from "../../acl/index.ts";
import { messageOf, refused } from "../../errors/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import { completeId } from "./record-kind.ts";
import { tokenKind } from "./token-kind.ts";

/**
 * Returns the rules of a legacy token, in the current syntax.
 *
 * @param token its secret, or its accessor ID or a unique prefix of that
 * @throws {RollcallError} `Error reading token: …`, `Token is not a legacy token with rules`
 */
export async function readLegacyRules(
  api: ApiClient,
  token: string,
  by: "accessor" | "secret",
): Promise<string> {
  const [key, options] =
    by === "secret" ? ["self", { token }] : [await completeId(api, tokenKind, token), {}];
  let json: string;
  try {
    json = await api.fetch("GET", `${tokenKind.path}/${key}`, options);
  } catch (error) {
    throw refused(`Error reading token: ${messageOf(error)}`);
  }
  const { Rules } = tokenKind.decode(json);
  if (Rules === "") throw refused("Token is not a legacy token with rules");
  return translateLegacyRules(Rules);
}
