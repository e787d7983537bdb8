/**
 * All commands and groups. A command is imported when it runs, so that `rollcall kv get` does not
 * load the agent.
 */
import type { Command } from "./base/command.ts";

export interface CommandRow {
  readonly synopsis: string;
  load(): Promise<Command>;
}
export interface Group {
  readonly synopsis: string;
  readonly usage: string;
  /** Text after `<subcommand>` in the usage line. Default: `[options] [args]`. */
  readonly parameters?: string;
}

export const COMMANDS: Readonly<Record<string, CommandRow>> = {
  "acl auth-method create": {
    synopsis: "Creates an auth method",
    load: async () => (await import("./acl/auth-method.ts")).aclAuthMethodCreate,
  },
  "acl auth-method delete": {
    synopsis: "Deletes an auth method",
    load: async () => (await import("./acl/auth-method.ts")).aclAuthMethodDelete,
  },
  "acl auth-method list": {
    synopsis: "Lists auth methods",
    load: async () => (await import("./acl/auth-method.ts")).aclAuthMethodList,
  },
  "acl auth-method read": {
    synopsis: "Prints an auth method",
    load: async () => (await import("./acl/auth-method.ts")).aclAuthMethodRead,
  },
  "acl auth-method update": {
    synopsis: "Updates an auth method",
    load: async () => (await import("./acl/auth-method.ts")).aclAuthMethodUpdate,
  },
  "acl binding-rule create": {
    synopsis: "Creates a binding rule",
    load: async () => (await import("./acl/binding-rule.ts")).aclBindingRuleCreate,
  },
  "acl binding-rule delete": {
    synopsis: "Deletes a binding rule",
    load: async () => (await import("./acl/binding-rule.ts")).aclBindingRuleDelete,
  },
  "acl binding-rule list": {
    synopsis: "Lists binding rules",
    load: async () => (await import("./acl/binding-rule.ts")).aclBindingRuleList,
  },
  "acl binding-rule read": {
    synopsis: "Prints a binding rule",
    load: async () => (await import("./acl/binding-rule.ts")).aclBindingRuleRead,
  },
  "acl binding-rule update": {
    synopsis: "Updates a binding rule",
    load: async () => (await import("./acl/binding-rule.ts")).aclBindingRuleUpdate,
  },
  "acl bootstrap": {
    synopsis: "Creates the initial management token",
    load: async () => (await import("./acl/bootstrap.ts")).aclBootstrap,
  },
  "acl explain": {
    synopsis: "Shows which rule allows or denies access",
    load: async () => (await import("./acl/explain.ts")).aclExplain,
  },
  "acl policy create": {
    synopsis: "Creates a policy",
    load: async () => (await import("./acl/policy.ts")).aclPolicyCreate,
  },
  "acl policy delete": {
    synopsis: "Deletes a policy",
    load: async () => (await import("./acl/policy.ts")).aclPolicyDelete,
  },
  "acl policy list": {
    synopsis: "Lists policies",
    load: async () => (await import("./acl/policy.ts")).aclPolicyList,
  },
  "acl policy read": {
    synopsis: "Prints a policy",
    load: async () => (await import("./acl/policy.ts")).aclPolicyRead,
  },
  "acl policy update": {
    synopsis: "Updates a policy",
    load: async () => (await import("./acl/policy.ts")).aclPolicyUpdate,
  },
  "acl record": {
    synopsis: "Generates a least-privilege policy from a token's activity",
    load: async () => (await import("./acl/record.ts")).aclRecord,
  },
  "acl role create": {
    synopsis: "Creates a role",
    load: async () => (await import("./acl/role.ts")).aclRoleCreate,
  },
  "acl role delete": {
    synopsis: "Deletes a role",
    load: async () => (await import("./acl/role.ts")).aclRoleDelete,
  },
  "acl role list": {
    synopsis: "Lists roles",
    load: async () => (await import("./acl/role.ts")).aclRoleList,
  },
  "acl role read": {
    synopsis: "Prints a role",
    load: async () => (await import("./acl/role.ts")).aclRoleRead,
  },
  "acl role update": {
    synopsis: "Updates a role",
    load: async () => (await import("./acl/role.ts")).aclRoleUpdate,
  },
  "acl set-agent-token": {
    synopsis: "Sets one of the agent's own tokens",
    load: async () => (await import("./acl/set-agent-token.ts")).aclSetAgentToken,
  },
  "acl templated-policy list": {
    synopsis: "Lists templated policies",
    load: async () => (await import("./acl/templated-policy.ts")).aclTemplatedPolicyList,
  },
  "acl templated-policy preview": {
    synopsis: "Renders a templated policy",
    load: async () => (await import("./acl/templated-policy.ts")).aclTemplatedPolicyPreview,
  },
  "acl templated-policy read": {
    synopsis: "Prints a templated policy's variables",
    load: async () => (await import("./acl/templated-policy.ts")).aclTemplatedPolicyRead,
  },
  "acl token clone": {
    synopsis: "Creates a token with the same permissions as another",
    load: async () => (await import("./acl/token.ts")).aclTokenClone,
  },
  "acl token create": {
    synopsis: "Creates a token",
    load: async () => (await import("./acl/token.ts")).aclTokenCreate,
  },
  "acl token delete": {
    synopsis: "Deletes a token",
    load: async () => (await import("./acl/token.ts")).aclTokenDelete,
  },
  "acl token list": {
    synopsis: "Lists tokens",
    load: async () => (await import("./acl/token.ts")).aclTokenList,
  },
  "acl token read": {
    synopsis: "Prints a token",
    load: async () => (await import("./acl/token.ts")).aclTokenRead,
  },
  "acl token update": {
    synopsis: "Updates a token",
    load: async () => (await import("./acl/token.ts")).aclTokenUpdate,
  },
  agent: {
    synopsis: "Runs an agent",
    load: async () => (await import("./agent/agent-command.ts")).agent,
  },
  "backup list": {
    synopsis: "Lists backups",
    load: async () => (await import("./backup/list.ts")).backupList,
  },
  "backup restore": {
    synopsis: "Restores the servers' state or selected keys from a backup",
    load: async () => (await import("./secure/backup-restore.ts")).backupRestore,
  },
  "backup verify": {
    synopsis: "Tests whether a backup can be restored",
    load: async () => (await import("./backup/verify.ts")).backupVerify,
  },
  "catalog datacenters": {
    synopsis: "Lists the known datacenters, sorted by distance",
    load: async () => (await import("./catalog/datacenters.ts")).catalogDatacenters,
  },
  "catalog nodes": {
    synopsis: "Lists the nodes in a datacenter",
    load: async () => (await import("./catalog/nodes.ts")).catalogNodes,
  },
  "catalog services": {
    synopsis: "Lists the services in a datacenter or on a node",
    load: async () => (await import("./catalog/services.ts")).catalogServices,
  },
  "config delete": {
    synopsis: "Deletes a config entry",
    load: async () => (await import("./config-entry.ts")).configDelete,
  },
  "config list": {
    synopsis: "Lists config entries of a given kind",
    load: async () => (await import("./config-entry.ts")).configList,
  },
  "config read": {
    synopsis: "Prints a config entry",
    load: async () => (await import("./config-entry.ts")).configRead,
  },
  "config write": {
    synopsis: "Creates or replaces a config entry",
    load: async () => (await import("./config-entry.ts")).configWrite,
  },
  "connect ca get-config": {
    synopsis: "Prints the CA configuration",
    load: async () => (await import("./connect/ca.ts")).connectCaGetConfig,
  },
  "connect ca set-config": {
    synopsis: "Replaces the CA configuration",
    load: async () => (await import("./connect/ca.ts")).connectCaSetConfig,
  },
  "connect envoy": {
    synopsis: "Runs Envoy as a service proxy or gateway",
    load: async () => (await import("./connect/envoy.ts")).connectEnvoy,
  },
  "connect expose": {
    synopsis: "Exposes a service through an ingress gateway",
    load: async () => (await import("./connect/expose.ts")).connectExpose,
  },
  "connect proxy": {
    synopsis: "Runs the built-in mTLS proxy for a service",
    load: async () => (await import("./connect/proxy.ts")).connectProxy,
  },
  "connect redirect-traffic": {
    synopsis: "Redirects a service's traffic through its transparent proxy",
    load: async () => (await import("./connect/redirect-traffic.ts")).connectRedirectTraffic,
  },
  debug: {
    synopsis: "Captures an agent's metrics, logs and state in an archive",
    load: async () => (await import("./debug.ts")).debug,
  },
  demo: {
    synopsis: "Runs a demo cluster with a small shop",
    load: async () => (await import("./demo/demo.ts")).demo,
  },
  event: {
    synopsis: "Sends a user event to the agents in a datacenter",
    load: async () => (await import("./event.ts")).event,
  },
  exec: {
    synopsis: "Runs a command on the nodes in a datacenter",
    load: async () => (await import("./exec.ts")).exec,
  },
  "force-leave": {
    synopsis: "Forces a failed member into the left state",
    load: async () => (await import("./force-leave.ts")).forceLeave,
  },
  forward: {
    synopsis: "Opens a local port that reaches a service's healthy instances",
    load: async () => (await import("./forward/forward.ts")).forward,
  },
  health: {
    synopsis: "Shows the health of services and their instances",
    load: async () => (await import("./health/health.ts")).health,
  },
  history: {
    synopsis: "Shows who changed what, and when",
    load: async () => (await import("./history/history.ts")).history,
  },
  "history purge": {
    synopsis: "Deletes a key's past values, or the history, on all servers",
    load: async () => (await import("./history/purge.ts")).historyPurge,
  },
  info: {
    synopsis: "Prints the agent's runtime statistics",
    load: async () => (await import("./info.ts")).info,
  },
  "intention check": {
    synopsis: "Checks whether one service is allowed to connect to another",
    load: async () => (await import("./intention.ts")).intentionCheck,
  },
  "intention create": {
    synopsis: "Allows or denies connections between services",
    load: async () => (await import("./intention.ts")).intentionCreate,
  },
  "intention delete": {
    synopsis: "Deletes an intention",
    load: async () => (await import("./intention.ts")).intentionDelete,
  },
  "intention get": {
    synopsis: "Prints an intention",
    load: async () => (await import("./intention.ts")).intentionGet,
  },
  "intention list": {
    synopsis: "Lists intentions",
    load: async () => (await import("./intention.ts")).intentionList,
  },
  "intention match": {
    synopsis: "Lists the intentions that apply to a service",
    load: async () => (await import("./intention.ts")).intentionMatch,
  },
  join: {
    synopsis: "Joins the agent to a cluster",
    load: async () => (await import("./join.ts")).join,
  },
  keygen: {
    synopsis: "Generates a gossip encryption key",
    load: async () => (await import("./keygen.ts")).keygen,
  },
  keyring: {
    synopsis: "Lists and rotates gossip encryption keys",
    load: async () => (await import("./keyring.ts")).keyring,
  },
  "kv cp": {
    synopsis: "Copies a key or all keys with a prefix",
    load: async () => (await import("./kv/copy.ts")).kvCp,
  },
  "kv delete": {
    synopsis: "Deletes a key or all keys with a prefix",
    load: async () => (await import("./kv/delete.ts")).kvDelete,
  },
  "kv diff": {
    synopsis: "Compares the keys under two prefixes",
    load: async () => (await import("./kv/diff.ts")).kvDiff,
  },
  "kv export": {
    synopsis: "Exports the entries under a prefix as JSON or files",
    load: async () => (await import("./kv/export.ts")).kvExport,
  },
  "kv get": {
    synopsis: "Prints a value, or lists keys and values",
    load: async () => (await import("./kv/get.ts")).kvGet,
  },
  "kv import": {
    synopsis: "Imports entries from JSON",
    load: async () => (await import("./kv/import.ts")).kvImport,
  },
  "kv mv": {
    synopsis: "Renames a key or all keys with a prefix",
    load: async () => (await import("./kv/copy.ts")).kvMv,
  },
  "kv put": { synopsis: "Writes a value", load: async () => (await import("./kv/put.ts")).kvPut },
  "kv restore": {
    synopsis: "Restores a key or reverts a recursive delete",
    load: async () => (await import("./kv/restore.ts")).kvRestore,
  },
  "kv sync": {
    synopsis: "Syncs a directory of files to a key prefix",
    load: async () => (await import("./kv/sync/sync.ts")).kvSync,
  },
  "kv tree": {
    synopsis: "Prints keys as a tree",
    load: async () => (await import("./kv/tree.ts")).kvTree,
  },
  leave: {
    synopsis: "Leaves the cluster gracefully and stops the agent",
    load: async () => (await import("./leave.ts")).leave,
  },
  licenses: {
    synopsis: "Prints the licenses of Rollcall and its dependencies",
    load: async () => (await import("./licenses.ts")).licenses,
  },
  lock: {
    synopsis: "Runs a command while holding a lock",
    load: async () => (await import("./lock/lock.ts")).lock,
  },
  login: {
    synopsis: "Exchanges an identity for an ACL token",
    load: async () => (await import("./acl/login.ts")).login,
  },
  logout: {
    synopsis: "Deletes an ACL token created by logging in",
    load: async () => (await import("./acl/login.ts")).logout,
  },
  maint: {
    synopsis: "Enables or disables maintenance mode for a node or service",
    load: async () => (await import("./maint.ts")).maint,
  },
  man: {
    synopsis: "Prints the man page",
    load: async () => (await import("./man.ts")).createManCommand(COMMANDS),
  },
  members: {
    synopsis: "Lists cluster members",
    load: async () => (await import("./members.ts")).members,
  },
  "migrate check": {
    synopsis: "Checks whether a datacenter is ready to migrate from Consul",
    load: async () => (await import("./migrate/check.ts")).migrateCheck,
  },
  "migrate compare": {
    synopsis: "Compares Consul's and Rollcall's responses using your own data",
    load: async () => (await import("./migrate/compare/compare.ts")).migrateCompare,
  },
  monitor: {
    synopsis: "Streams the agent's logs",
    load: async () => (await import("./monitor.ts")).monitor,
  },
  "notify test": {
    synopsis: "Sends a test message to each receiver",
    load: async () => (await import("./notify/send-test.ts")).notifyTest,
  },
  "operator accept-source": {
    synopsis: "Resumes replication from a rebuilt datacenter",
    load: async () => (await import("./operator/accept-source.ts")).operatorAcceptSource,
  },
  "operator autopilot get-config": {
    synopsis: "Prints the Autopilot configuration",
    load: async () => (await import("./operator/autopilot.ts")).operatorAutopilotGetConfig,
  },
  "operator autopilot set-config": {
    synopsis: "Updates the Autopilot configuration",
    load: async () => (await import("./operator/autopilot.ts")).operatorAutopilotSetConfig,
  },
  "operator autopilot state": {
    synopsis: "Prints Autopilot's view of the servers",
    load: async () => (await import("./operator/autopilot-state.ts")).operatorAutopilotState,
  },
  "operator raft list-peers": {
    synopsis: "Lists the servers in the Raft configuration",
    load: async () => (await import("./operator/raft.ts")).operatorRaftListPeers,
  },
  "operator raft remove-peer": {
    synopsis: "Removes a server from the Raft configuration",
    load: async () => (await import("./operator/raft.ts")).operatorRaftRemovePeer,
  },
  "operator raft transfer-leader": {
    synopsis: "Transfers leadership to another server",
    load: async () => (await import("./operator/raft.ts")).operatorRaftTransferLeader,
  },
  "operator usage instances": {
    synopsis: "Prints the number of nodes, services and instances",
    load: async () => (await import("./operator/usage.ts")).operatorUsageInstances,
  },
  "operator verify": {
    synopsis: "Compares the state of all servers",
    load: async () => (await import("./operator/verify.ts")).operatorVerify,
  },
  "peering delete": {
    synopsis: "Deletes a peering and its imported services",
    load: async () => (await import("./peering.ts")).peeringDelete,
  },
  "peering establish": {
    synopsis: "Establishes a peering using another cluster's token",
    load: async () => (await import("./peering.ts")).peeringEstablish,
  },
  "peering exported-services": {
    synopsis: "Lists the services exported to a peer",
    load: async () => (await import("./peering.ts")).peeringExportedServices,
  },
  "peering generate-token": {
    synopsis: "Generates a peering token for another cluster",
    load: async () => (await import("./peering.ts")).peeringGenerateToken,
  },
  "peering list": {
    synopsis: "Lists peerings",
    load: async () => (await import("./peering.ts")).peeringList,
  },
  "peering read": {
    synopsis: "Prints a peering and its stream status",
    load: async () => (await import("./peering.ts")).peeringRead,
  },
  "query create": {
    synopsis: "Creates a prepared query, for example for failover",
    load: async () => (await import("./query/write-commands.ts")).queryCreate,
  },
  "query delete": {
    synopsis: "Deletes a prepared query",
    load: async () => (await import("./query/write-commands.ts")).queryDelete,
  },
  "query list": {
    synopsis: "Lists prepared queries",
    load: async () => (await import("./query/read-commands.ts")).queryList,
  },
  "query read": {
    synopsis: "Prints a prepared query's settings",
    load: async () => (await import("./query/read-commands.ts")).queryRead,
  },
  "query run": {
    synopsis: "Runs a prepared query and prints the results",
    load: async () => (await import("./query/read-commands.ts")).queryRun,
  },
  "query update": {
    synopsis: "Updates a prepared query",
    load: async () => (await import("./query/write-commands.ts")).queryUpdate,
  },
  recover: {
    synopsis: "Recovers a cluster that has permanently lost quorum",
    load: async () => (await import("./recover.ts")).recover,
  },
  reload: {
    synopsis: "Reloads the agent's configuration files",
    load: async () => (await import("./reload.ts")).reload,
  },
  rtt: {
    synopsis: "Estimates the round-trip time between nodes",
    load: async () => (await import("./rtt.ts")).rtt,
  },
  run: {
    synopsis: "Runs an app as a service, with a health check and settings",
    load: async () => (await import("./run/run.ts")).run,
  },
  "secure add-client": {
    synopsis: "Creates the token and file for a new client",
    load: async () => (await import("./secure/add-client.ts")).secureAddClient,
  },
  "secure add-datacenter": {
    synopsis: "Creates the tokens and files for a new datacenter",
    load: async () => (await import("./secure/add-datacenter.ts")).secureAddDatacenter,
  },
  "secure add-server": {
    synopsis: "Creates the token and files for a new server",
    load: async () => (await import("./secure/add-server.ts")).secureAddServer,
  },
  "secure add-service": {
    synopsis: "Creates a service's policy and token file, or rotates its token",
    load: async () => (await import("./secure/add-service.ts")).secureAddService,
  },
  "secure add-user": {
    synopsis: "Creates a certificate and a token for a person",
    load: async () => (await import("./secure/add-user.ts")).secureAddUser,
  },
  "secure create-tokens": {
    synopsis: "Creates the tokens referenced in the agents' files",
    load: async () => (await import("./secure/create-tokens.ts")).secureCreateTokens,
  },
  "secure enable-auto-config": {
    synopsis: "Lets automatically provisioned machines join with a JWT",
    load: async () => (await import("./secure/enable-auto-config.ts")).secureEnableAutoConfig,
  },
  "secure export": {
    synopsis: "Exports one machine's files for secure install",
    load: async () => (await import("./secure/export.ts")).secureExport,
  },
  "secure init": {
    synopsis: "Generates the files to encrypt a new or running cluster",
    load: async () => (await import("./secure/init.ts")).secureInit,
  },
  "secure install": {
    synopsis: "Installs this machine's files with the right permissions",
    load: async () => (await import("./secure/install.ts")).secureInstall,
  },
  "secure issue-jwt": {
    synopsis: "Exports a JWT and a new machine's files for secure install",
    load: async () => (await import("./secure/issue-jwt.ts")).secureIssueJwt,
  },
  "secure push": {
    synopsis: "Installs, configures, upgrades or restores the machines over SSH",
    load: async () => (await import("./secure/push/push.ts")).securePush,
  },
  "secure remove": {
    synopsis: "Removes a machine, person or service, and revokes its access",
    load: async () => (await import("./secure/remove.ts")).secureRemove,
  },
  "secure renew": {
    synopsis: "Renews the certificates created by secure init",
    load: async () => (await import("./secure/renew.ts")).secureRenew,
  },
  "secure replace-management-token": {
    synopsis: "Rotates the management token and updates its files",
    load: async () =>
      (await import("./secure/replace-management-token.ts")).secureReplaceManagementToken,
  },
  "secure rotate-backup-keys": {
    synopsis: "Replaces the keys that encrypt the backups",
    load: async () => (await import("./secure/rotate-backup-keys.ts")).secureRotateBackupKeys,
  },
  "secure rotate-ca": {
    synopsis: "Replaces the agent CA in three steps",
    load: async () => (await import("./secure/rotate-ca.ts")).secureRotateCa,
  },
  "secure upgrade": {
    synopsis: "Converts a secure directory from Rollcall 3.0.0",
    load: async () => (await import("./secure/upgrade.ts")).secureUpgrade,
  },
  "services deregister": {
    synopsis: "Deregisters services from the local agent",
    load: async () => (await import("./services/deregister.ts")).servicesDeregister,
  },
  "services export": {
    synopsis: "Exports a service to peers",
    load: async () => (await import("./services/export.ts")).servicesExport,
  },
  "services exported-services": {
    synopsis: "Lists the exported services and their peers",
    load: async () => (await import("./services/export.ts")).servicesExportedServices,
  },
  "services fail-open": {
    synopsis: "Keeps a service in DNS when a faulty check fails every instance",
    load: async () => (await import("./services/fail-open.ts")).servicesFailOpen,
  },
  "services register": {
    synopsis: "Registers services with the local agent",
    load: async () => (await import("./services/register.ts")).servicesRegister,
  },
  "snapshot decode": {
    synopsis: "Prints the contents of a snapshot file as JSON",
    load: async () => (await import("./snapshot/decode.ts")).snapshotDecode,
  },
  "snapshot inspect": {
    synopsis: "Verifies a snapshot file and prints its metadata",
    load: async () => (await import("./snapshot/inspect.ts")).snapshotInspect,
  },
  "snapshot restore": {
    synopsis: "Replaces the servers' state with a snapshot",
    load: async () => (await import("./snapshot/restore.ts")).snapshotRestore,
  },
  "snapshot save": {
    synopsis: "Saves the servers' state to a file",
    load: async () => (await import("./snapshot/save.ts")).snapshotSave,
  },
  status: {
    synopsis: "Shows whether the cluster is healthy and lists any problems",
    load: async () => (await import("./status/status.ts")).status,
  },
  "tls ca create": {
    synopsis: "Creates a certificate authority",
    load: async () => (await import("./tls/ca-create.ts")).tlsCaCreate,
  },
  "tls cert create": {
    synopsis: "Creates a certificate for a server, a client or the CLI",
    load: async () => (await import("./tls/cert-create.ts")).tlsCertCreate,
  },
  top: {
    synopsis: "Lists the callers that generate the most load",
    load: async () => (await import("./top.ts")).top,
  },
  troubleshoot: {
    synopsis: "Shows why one service can't reach another",
    load: async () => (await import("./troubleshoot/services.ts")).troubleshootServices,
  },
  "troubleshoot ports": {
    synopsis: "Checks which of a server's TCP ports accept connections",
    load: async () => (await import("./troubleshoot/ports.ts")).troubleshootPorts,
  },
  "troubleshoot proxy": {
    synopsis: "Checks whether Envoy can reach an upstream",
    load: async () => (await import("./troubleshoot/proxy.ts")).troubleshootProxy,
  },
  "troubleshoot upstreams": {
    synopsis: "Lists Envoy's upstreams",
    load: async () => (await import("./troubleshoot/upstreams.ts")).troubleshootUpstreams,
  },
  undo: {
    synopsis: "Reverts the changes made by a request",
    load: async () => (await import("./history/undo.ts")).undo,
  },
  "usage graph": {
    synopsis: "Shows which services look up each other",
    load: async () => (await import("./usage.ts")).usageGraph,
  },
  "usage key": {
    synopsis: "Shows who reads or writes the keys under a prefix",
    load: async () => (await import("./usage.ts")).usageKey,
  },
  "usage service": {
    synopsis: "Shows who looks up a service",
    load: async () => (await import("./usage.ts")).usageService,
  },
  "usage token": {
    synopsis: "Shows where and how a token is used",
    load: async () => (await import("./usage.ts")).usageToken,
  },
  "usage unused": {
    synopsis: "Lists unused tokens, services and keys",
    load: async () => (await import("./usage.ts")).usageUnused,
  },
  validate: {
    synopsis: "Validates configuration files and directories",
    load: async () => (await import("./validate.ts")).validate,
  },
  version: {
    synopsis: "Prints the version",
    load: async () => (await import("./version.ts")).version,
  },
  watch: {
    synopsis: "Watches for changes and runs a command after each one",
    load: async () => (await import("./watch.ts")).watch,
  },
};

/** Commands and groups of Consul that Rollcall does not implement, with the reason. */
export const UNSUPPORTED_COMMANDS: Readonly<Record<string, string>> = {
  "operator utilization": "it reports Consul Enterprise usage to the vendor",
  resource: "it is part of an experimental Consul API",
};

export const GROUPS: Readonly<Record<string, Group>> = {
  acl: {
    synopsis: "Manages access control: tokens, policies, roles and logins",
    usage: `
  Every request needs a token with the right permissions. Create the initial
  management token, then a token for a service:

      $ rollcall acl bootstrap
      $ export CONSUL_HTTP_TOKEN=<SecretID>
      $ rollcall acl policy create -name=read-keys -rules=@rules.hcl
      $ rollcall acl token create -policy-name=read-keys`,
  },
  "acl auth-method": {
    synopsis: "Manages auth methods, which verify identities at login",
    usage: `
  An auth method accepts tokens from another system, such as Kubernetes. Binding
  rules determine which permissions a login receives.

      $ rollcall acl auth-method create -name=ci -type=jwt -config=@jwt.json
      $ rollcall acl auth-method list`,
  },
  "acl binding-rule": {
    synopsis: "Manages the rules that grant permissions at login",
    usage: `
  A login receives permissions from every rule whose selector matches the
  caller's identity.

      $ rollcall acl binding-rule create -method=ci -bind-type=role \\
          -bind-name=deploy -selector='value.branch==main'
      $ rollcall acl binding-rule list -method=ci`,
  },
  "acl policy": {
    synopsis: "Manages policies: named sets of ACL rules",
    usage: `
  Attach policies to tokens and roles to grant permissions.

      $ rollcall acl policy create -name=read-keys -rules=@rules.hcl
      $ rollcall acl policy read -name=read-keys`,
  },
  "acl role": {
    synopsis: "Manages roles: sets of permissions that tokens share",
    usage: `
      $ rollcall acl role create -name=crawler -policy-name=read-keys
      $ rollcall acl role list`,
  },
  "acl templated-policy": {
    synopsis: "Shows the built-in policy templates",
    usage: `
      $ rollcall acl templated-policy list
      $ rollcall acl templated-policy preview -name=builtin/service -var=name:web`,
  },
  "acl token": {
    synopsis: "Manages tokens",
    usage: `
  A token has an accessor ID, which identifies it, and a secret ID, which
  authenticates requests.

      $ rollcall acl token create -policy-name=read-keys
      $ rollcall acl token list
      $ rollcall acl token delete -accessor-id=<id>`,
  },
  backup: {
    synopsis: "Lists, verifies and restores automatic backups",
    usage: `
  The servers take backups if their configuration includes a "backup" block.
  These commands read the directory or bucket directly, so run them on a machine
  that can reach the backups, as a user with read access.

      $ rollcall backup list
      $ rollcall backup verify
      $ rollcall backup restore -key=app/`,
  },
  catalog: {
    synopsis: "Lists the datacenters, nodes and services in the catalog",
    usage: `
  The catalog contains the nodes and services of all agents. To register
  services with the local agent, use "rollcall services".

      $ rollcall catalog datacenters
      $ rollcall catalog nodes -service=web
      $ rollcall catalog services -tags`,
  },
  config: {
    synopsis: "Manages config entries for the service mesh",
    usage: `
  An entry has a kind, such as service-defaults, and a name.

      $ rollcall config write web.hcl
      $ rollcall config list -kind=service-defaults
      $ rollcall config read -kind=service-defaults -name=web`,
  },
  connect: {
    synopsis: "Runs service mesh proxies",
    usage: `
  Proxies encrypt connections between services with mTLS, and intentions
  authorize them.

      $ rollcall connect proxy -sidecar-for=web`,
  },
  "connect ca": {
    synopsis: "Manages the service mesh's certificate authority (CA)",
    usage: `
  The certificate authority signs certificates for services and agents.

      $ rollcall connect ca get-config`,
  },
  intention: {
    synopsis: "Controls which services can connect to each other",
    usage: `
  Allow connections from web to db, and deny all others to db:

      $ rollcall intention create web db
      $ rollcall intention create -deny '*' db
      $ rollcall intention check web db`,
  },
  kv: {
    synopsis: "Reads and writes the key/value store",
    usage: `
  Write a value, read it with its metadata, then delete it:

      $ rollcall kv put redis/config/connections 5
      $ rollcall kv get -detailed redis/config/connections
      $ rollcall kv delete redis/config/connections

  Print all keys as a tree, then rename some of them:

      $ rollcall kv tree
      $ rollcall kv mv -recurse redis/ cache/

  Copy the keys under a prefix to another cluster:

      $ rollcall kv export app/ | rollcall kv import -http-addr=10.0.0.9:8500 -`,
  },
  migrate: {
    synopsis: "Helps you migrate from Consul",
    usage: `
  Find out what's blocking a migration and when it's safe to replace the next
  server:

      $ rollcall migrate check /etc/consul.d`,
  },
  notify: {
    synopsis: "Tests the notifications that servers send when something fails",
    usage: `
  The "notify" block in the server configuration defines receivers, such as a
  chat webhook. Check that notifications reach each one:

      $ rollcall notify test`,
  },
  operator: {
    synopsis: "Operates the servers in a datacenter",
    parameters: "[options]",
    usage: `
  Tools for cluster operators. Using them incorrectly can cause quorum loss and
  data loss.`,
  },
  "operator autopilot": {
    synopsis: "Manages the Autopilot configuration",
    parameters: "[options]",
    usage: `
  Autopilot removes dead servers and promotes new servers to voters.`,
  },
  "operator raft": {
    synopsis: "Manages Raft peers and leadership",
    parameters: "[options]",
    usage: `
  The servers in a datacenter replicate all changes with the Raft protocol.`,
  },
  "operator usage": {
    synopsis: "Counts nodes, services and instances",
    usage: `
  Shows counts for one datacenter or for all of them.`,
  },
  secure: {
    synopsis: "Creates clusters with encryption and access control",
    usage: `
  Generate the configuration, certificates and keys for three servers and all
  clients:

      $ rollcall secure init 10.0.0.1 10.0.0.2 10.0.0.3`,
  },
  snapshot: {
    synopsis: "Saves and restores the servers' state",
    usage: `
  A snapshot contains the servers' complete state: the catalog, keys and values,
  sessions, prepared queries and ACLs. Store backups on other machines.

      $ rollcall snapshot save backup.snap
      $ rollcall snapshot inspect backup.snap
      $ rollcall snapshot restore backup.snap`,
  },
  peering: {
    synopsis: "Manages peerings with other clusters",
    usage: `
  Peered clusters share the services that they export to each other. Create a
  token in one cluster and use it in the other:

      $ rollcall peering generate-token -name=west
      $ rollcall peering establish -name=east -peering-token=<token>`,
  },
  query: {
    synopsis: "Manages prepared queries for failover between datacenters",
    usage: `
  A prepared query is a stored service lookup that can filter instances and fail
  over to other datacenters. Callers look it up as NAME.query.consul.

      $ rollcall query create payments -failover=dc2
      $ rollcall query run payments`,
  },
  services: {
    synopsis: "Registers services with the agent and exports them to peers",
    usage: `
  Registrations only affect the local agent. To list services across all agents,
  use "rollcall catalog services".

      $ rollcall services register -name=web -port=80
      $ rollcall services deregister -id=web`,
  },
  tls: {
    synopsis: "Creates TLS certificates for connections between agents",
    parameters: "<subcommand> [options]",
    usage: `
  Create a certificate authority (CA), then a certificate for each agent:

      $ rollcall tls ca create
      $ rollcall tls cert create -server
      $ rollcall tls cert create -client`,
  },
  "tls ca": {
    synopsis: "Manages certificate authorities",
    parameters: "[options]",
    usage: `
  The certificate authority (CA) signs every agent's certificate.

      $ rollcall tls ca create`,
  },
  "tls cert": {
    synopsis: "Manages agent certificates",
    parameters: "[options]",
    usage: `
  Run this command in the directory that contains the CA files.

      $ rollcall tls cert create -server`,
  },
  usage: {
    synopsis: "Shows who uses a service, key or token",
    usage: `
  The servers keep last-use records for 90 days. Check them before you delete
  anything:

      $ rollcall usage service payments
      $ rollcall usage unused -since=30d`,
  },
};

/** Returns the sorted names directly below a group; "" is the top level. */
export function listSubcommands(group: string): readonly string[] {
  const prefix = group === "" ? "" : `${group} `;
  const below = Object.keys(COMMANDS).filter((name) => name.startsWith(prefix));
  return [
    ...new Set(below.map((name) => name.slice(prefix.length).split(" ")[0] ?? "")),
  ].toSorted();
}
