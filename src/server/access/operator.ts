/** Access to the state of the cluster, to the mesh's certificate authority, and to peerings. */
import { requireAccess } from "../../acl/index.ts";
import { filterValue, requires, type AccessRules } from "./access-rule.ts";
import { filterNodes } from "./catalog.ts";

const READ = requires("operator", "read");
const WRITE = requires("operator", "write");

export const operatorAccess: AccessRules<"Operator"> = {
  "Operator.Servers": READ,
  "Operator.Usage": READ,
  "Operator.Replications": READ,
  "Operator.AcceptSource": WRITE,
  "Operator.Backups": READ,
  "Operator.Storage": READ,
  "Operator.Reports": READ,
  "Operator.NotifyTest": WRITE,
  /** Verification needs `acl:write`, as a snapshot does, because its result can name any record. */
  "Operator.Verify": requires("acl", "write"),
  /** The recording hides the subjects and nodes that the caller may not read. */
  "Operator.Top": (caller, { By }): undefined => {
    READ(caller);
    if (By === "token") requireAccess(caller, "acl", "", "read");
  },
  "Operator.RaftGetConfiguration": READ,
  "Operator.RaftTransferLeader": WRITE,
  "Operator.RaftRemovePeer": WRITE,
  "Operator.AutopilotGetConfiguration": READ,
  "Operator.AutopilotSetConfiguration": WRITE,
};

export const statusAccess: AccessRules<"Status"> = {
  "Status.Leader": "public",
  "Status.Peers": "public",
  "Status.Identity": "public",
};

export const connectCaAccess: AccessRules<"ConnectCA"> = {
  "ConnectCA.Roots": "public",
  /** Depends on the name in the request. */
  "ConnectCA.Sign": "by-handler",
  "ConnectCA.SignIntermediate": WRITE,
  "ConnectCA.ConfigurationGet": WRITE,
  "ConnectCA.ConfigurationSet": WRITE,
};

export const federationStateAccess: AccessRules<"FederationState"> = {
  "FederationState.Apply": WRITE,
  "FederationState.Get": READ,
  "FederationState.List": READ,
  "FederationState.ListMeshGateways": (caller) =>
    filterValue(caller, ({ DatacenterNodes }) => {
      const readable = Object.entries(DatacenterNodes)
        .map(([name, gateways]) => [name, filterNodes(caller, gateways ?? [])] as const)
        .filter(([, gateways]) => gateways.length > 0);
      return { DatacenterNodes: Object.fromEntries(readable) };
    }),
};

export const peeringAccess: AccessRules<"Peering"> = {
  "Peering.GenerateToken": requires("peering", "write"),
  "Peering.Establish": requires("peering", "write"),
  "Peering.Delete": requires("peering", "write"),
  /** The secret in the request authorizes it. */
  "Peering.ExchangeSecret": "public",
  "Peering.Read": requires("peering", "read"),
  "Peering.List": requires("peering", "read"),
  /**
   * Any token that may write a service can read a trust bundle, because each proxy needs the
   * certificate authorities of its upstreams.
   */
  "Peering.TrustBundleRead": (caller): undefined => {
    if (caller.authorizer.allowsAny("service", "write")) return;
    requireAccess(caller, "service", "any service", "write");
  },
  "Peering.TrustBundleListByService": (caller, { ServiceName }): undefined => {
    requireAccess(caller, "service", ServiceName, "write");
  },
  "Peering.ExportedServices": requires("mesh", "read"),
  "Peering.ImportedServices": requires("mesh", "read"),
};
