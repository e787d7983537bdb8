/** Access to the state of the cluster, and to the mesh's certificate authority. */
import { requires, type AccessRules } from "./access-rule.ts";

const READ = requires("operator", "read");
const WRITE = requires("operator", "write");

export const operatorAccess: AccessRules<"Operator"> = {
  "Operator.Servers": READ,
  "Operator.Usage": READ,
  "Operator.Replications": READ,
  "Operator.Backups": READ,
  "Operator.Storage": READ,
  /** Its result can name any record, as a snapshot does. */
  "Operator.Verify": requires("acl", "write"),
  "Operator.RaftGetConfiguration": READ,
  "Operator.RaftTransferLeader": WRITE,
  "Operator.RaftRemovePeer": WRITE,
  "Operator.AutopilotGetConfiguration": READ,
  "Operator.AutopilotSetConfiguration": WRITE,
};

export const statusAccess: AccessRules<"Status"> = {
  "Status.Leader": "public",
  "Status.Peers": "public",
};

export const connectCaAccess: AccessRules<"ConnectCA"> = {
  "ConnectCA.Roots": "public",
  /** Depends on the name in the request. */
  "ConnectCA.Sign": "by-handler",
  "ConnectCA.SignIntermediate": WRITE,
  "ConnectCA.ConfigurationGet": WRITE,
  "ConnectCA.ConfigurationSet": WRITE,
};
