/** The rights of visitors who haven't logged in. */
import { Client } from "@rollcall/client";
import { SETTING } from "./setting.ts";

const ANONYMOUS_ID = "00000000-0000-0000-0000-000000000002";

/** Whether requests without a token use the agent's default token, and not the anonymous one. */
export const HAS_DEFAULT_TOKEN = SETTING === "secure";

/** Makes a policy the only one of requests without a token. The management token must be `root`. */
export async function setPolicyOfVisitors(origin: string, Name: string): Promise<void> {
  const clientOf = (token: string) => new Client({ address: origin, token });
  const accessor = HAS_DEFAULT_TOKEN
    ? (await clientOf("").acl.token.self()).AccessorID
    : ANONYMOUS_ID;
  await clientOf("root").acl.token.update(accessor, { Policies: [{ Name }] });
}
