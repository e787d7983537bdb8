/** The rights of visitors who haven't logged in. */
import { Client } from "@rollcall/client";
import { SETTING } from "./setting.ts";

/** Whether requests without a token use the agent's default token, and not the anonymous one. */
export const HAS_DEFAULT_TOKEN = SETTING === "secure";

/** Makes a policy the only one of requests without a token. The management token must be `root`. */
export async function setPolicyOfVisitors(origin: string, Name: string): Promise<void> {
  const { token } = new Client({ address: origin, token: "root" }).acl;
  const description = HAS_DEFAULT_TOKEN ? "Requests without a token" : "Anonymous Token";
  const found = (await token.list()).find((one) => one.Description.startsWith(description));
  if (found === undefined) throw new Error(`no token is described as "${description}"`);
  await token.update(found.AccessorID, { Policies: [{ Name }] });
}
