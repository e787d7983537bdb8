import { expect, test } from "vitest";
import { METHODS } from "../../rpc/methods/table.ts";
import type { Rate } from "../../rpc/index.ts";
import type { DataplaneContext } from "../dataplane/dataplane-context.ts";
import { dataplaneRoutes } from "../dataplane/routes.ts";

const namesOf = (rate: Rate): string[] =>
  Object.entries(METHODS)
    .filter(([, method]) => method.rate === rate)
    .map(([name]) => name)
    .toSorted();

test("the same methods as in Consul count as writes, and Rollcall's own writes", () => {
  const ofConsul = `ACL.AuthMethodDelete ACL.AuthMethodSet ACL.BindingRuleDelete ACL.BindingRuleSet ACL.Login ACL.Logout
    ACL.PolicyDelete ACL.PolicySet ACL.RoleDelete ACL.RoleSet ACL.TokenDelete ACL.TokenSet AutoEncrypt.Sign Catalog.Deregister
    Catalog.Register ConfigEntry.Apply ConfigEntry.Delete ConnectCA.ConfigurationSet ConnectCA.Sign ConnectCA.SignIntermediate
    Coordinate.Update Intention.Apply Internal.EventFire KVS.Apply PreparedQuery.Apply Session.Apply Session.Renew Txn.Apply
    FederationState.Apply Peering.Delete Peering.Establish Peering.ExchangeSecret Peering.GenerateToken`;
  const own = `ACL.OIDCCallback ACL.Restore AgentTask.Request KVS.Acquire KVS.ApplyExpiring KVS.ApplyFenced
    Internal.AssignManualServiceVIPs Internal.PurgeHistory Internal.PurgeKeys Internal.PurgeOwnHistory`;
  expect(namesOf("write")).toEqual(`${ofConsul} ${own}`.split(/\s+/).toSorted());
});

test("only calls about the cluster itself are exempt", () => {
  const others = namesOf("exempt").filter((name) => !/^(Operator|Replica|Status)\./.test(name));
  // Servers make these two calls on each other.
  expect(others).toEqual(["Internal.ExchangeUsage", "Internal.HandOverUsage"]);
});

test("the same gRPC methods of dataplanes as in Consul count as writes", () => {
  const { write } = dataplaneRoutes({} as DataplaneContext);
  expect(write.map(({ path }) => path.split("/")[2])).toEqual(["Login", "Logout", "Sign"]);
});
