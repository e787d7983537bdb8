/**
 * All commands and groups. A command is imported when it runs, so that `rollcall kv get` does not
 * load the agent.
 */
import type { Command } from "./command.ts";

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
    synopsis: "Lists the auth methods",
    load: async () => (await import("./acl/auth-method.ts")).aclAuthMethodList,
  },
  "acl auth-method read": {
    synopsis: "Prints an auth method",
    load: async () => (await import("./acl/auth-method.ts")).aclAuthMethodRead,
  },
  "acl auth-method update": {
    synopsis: "Changes an auth method",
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
    synopsis: "Lists the binding rules",
    load: async () => (await import("./acl/binding-rule.ts")).aclBindingRuleList,
  },
  "acl binding-rule read": {
    synopsis: "Prints a binding rule",
    load: async () => (await import("./acl/binding-rule.ts")).aclBindingRuleRead,
  },
  "acl binding-rule update": {
    synopsis: "Changes a binding rule",
    load: async () => (await import("./acl/binding-rule.ts")).aclBindingRuleUpdate,
  },
  "acl bootstrap": {
    synopsis: "Creates the first token, which has all permissions",
    load: async () => (await import("./acl/bootstrap.ts")).aclBootstrap,
  },
  "acl explain": {
    synopsis: "Tells which rule allows or denies an access",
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
    synopsis: "Lists the policies",
    load: async () => (await import("./acl/policy.ts")).aclPolicyList,
  },
  "acl policy read": {
    synopsis: "Prints a policy",
    load: async () => (await import("./acl/policy.ts")).aclPolicyRead,
  },
  "acl policy update": {
    synopsis: "Changes a policy",
    load: async () => (await import("./acl/policy.ts")).aclPolicyUpdate,
  },
  "acl record": {
    synopsis: "Records what a token uses, and prints the smallest policy for it",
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
    synopsis: "Lists the roles",
    load: async () => (await import("./acl/role.ts")).aclRoleList,
  },
  "acl role read": {
    synopsis: "Prints a role",
    load: async () => (await import("./acl/role.ts")).aclRoleRead,
  },
  "acl role update": {
    synopsis: "Changes a role",
    load: async () => (await import("./acl/role.ts")).aclRoleUpdate,
  },
  "acl set-agent-token": {
    synopsis: "Changes a token that the agent uses itself",
    load: async () => (await import("./acl/set-agent-token.ts")).aclSetAgentToken,
  },
  "acl templated-policy list": {
    synopsis: "Lists the templated policies",
    load: async () => (await import("./acl/templated-policy.ts")).aclTemplatedPolicyList,
  },
  "acl templated-policy preview": {
    synopsis: "Prints the policy of a templated policy",
    load: async () => (await import("./acl/templated-policy.ts")).aclTemplatedPolicyPreview,
  },
  "acl templated-policy read": {
    synopsis: "Prints the variables of a templated policy",
    load: async () => (await import("./acl/templated-policy.ts")).aclTemplatedPolicyRead,
  },
  "acl token clone": {
    synopsis: "Creates a token with the permissions of another one",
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
    synopsis: "Lists the tokens",
    load: async () => (await import("./acl/token.ts")).aclTokenList,
  },
  "acl token read": {
    synopsis: "Prints a token",
    load: async () => (await import("./acl/token.ts")).aclTokenRead,
  },
  "acl token update": {
    synopsis: "Changes a token",
    load: async () => (await import("./acl/token.ts")).aclTokenUpdate,
  },
  agent: {
    synopsis: "Runs an agent",
    load: async () => (await import("./agent/agent-command.ts")).agent,
  },
  "backup list": {
    synopsis: "Lists the backups",
    load: async () => (await import("./backup/list.ts")).backupList,
  },
  "backup restore": {
    synopsis: "Restores the state of the servers from a backup, or single keys",
    load: async () => (await import("./backup/restore.ts")).backupRestore,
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
    synopsis: "Lists the nodes of a datacenter",
    load: async () => (await import("./catalog/nodes.ts")).catalogNodes,
  },
  "catalog services": {
    synopsis: "Lists the services of a datacenter or a node",
    load: async () => (await import("./catalog/services.ts")).catalogServices,
  },
  "config delete": {
    synopsis: "Deletes a config entry",
    load: async () => (await import("./config-entry.ts")).configDelete,
  },
  "config list": {
    synopsis: "Lists the config entries of a kind",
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
    synopsis: "Prints the configuration of the certificate authority",
    load: async () => (await import("./connect/ca.ts")).connectCaGetConfig,
  },
  "connect ca set-config": {
    synopsis: "Replaces the configuration of the certificate authority",
    load: async () => (await import("./connect/ca.ts")).connectCaSetConfig,
  },
  "connect envoy": {
    synopsis: "Runs Envoy as the proxy of a service, or as a gateway",
    load: async () => (await import("./connect/envoy.ts")).connectEnvoy,
  },
  "connect expose": {
    synopsis: "Makes a service reachable through an ingress gateway",
    load: async () => (await import("./connect/expose.ts")).connectExpose,
  },
  "connect proxy": {
    synopsis: "Encrypts and authorizes the connections of a service",
    load: async () => (await import("./connect/proxy.ts")).connectProxy,
  },
  "connect redirect-traffic": {
    synopsis: "Redirects the connections of a service through its transparent proxy",
    load: async () => (await import("./connect/redirect-traffic.ts")).connectRedirectTraffic,
  },
  debug: {
    synopsis: "Records metrics, logs and the state of an agent in an archive",
    load: async () => (await import("./debug.ts")).debug,
  },
  demo: {
    synopsis: "Runs a cluster with a small shop, to try Rollcall",
    load: async () => (await import("./demo/demo.ts")).demo,
  },
  event: {
    synopsis: "Sends a user event to the agents of a datacenter",
    load: async () => (await import("./event.ts")).event,
  },
  exec: {
    synopsis: "Runs a command on the nodes of a datacenter",
    load: async () => (await import("./exec.ts")).exec,
  },
  "force-leave": {
    synopsis: "Forces a failed member into the left state",
    load: async () => (await import("./force-leave.ts")).forceLeave,
  },
  health: {
    synopsis: "Lists services or instances with their status and its reason",
    load: async () => (await import("./health/health.ts")).health,
  },
  history: {
    synopsis: "Prints who changed what, and when",
    load: async () => (await import("./history/history.ts")).history,
  },
  "history purge": {
    synopsis: "Deletes the history on all servers",
    load: async () => (await import("./history/history.ts")).historyPurge,
  },
  info: {
    synopsis: "Prints runtime statistics of the agent",
    load: async () => (await import("./info.ts")).info,
  },
  "intention check": {
    synopsis: "Tells whether a service may connect to another one",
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
    synopsis: "Lists the intentions",
    load: async () => (await import("./intention.ts")).intentionList,
  },
  "intention match": {
    synopsis: "Lists the intentions that apply to a service",
    load: async () => (await import("./intention.ts")).intentionMatch,
  },
  join: {
    synopsis: "Makes the agent join a cluster",
    load: async () => (await import("./join.ts")).join,
  },
  keygen: {
    synopsis: "Generates a gossip encryption key",
    load: async () => (await import("./keygen.ts")).keygen,
  },
  keyring: {
    synopsis: "Lists and changes the gossip encryption keys",
    load: async () => (await import("./keyring.ts")).keyring,
  },
  "kv cp": {
    synopsis: "Copies a key or all keys with a prefix",
    load: async () => (await import("./kv/copy.ts")).kvCp,
  },
  "kv delete": {
    synopsis: "Deletes a key, or all keys with a prefix",
    load: async () => (await import("./kv/delete.ts")).kvDelete,
  },
  "kv diff": {
    synopsis: "Compares the keys under two prefixes",
    load: async () => (await import("./kv/diff.ts")).kvDiff,
  },
  "kv export": {
    synopsis: "Prints the entries under a prefix as JSON, or writes them as files",
    load: async () => (await import("./kv/export.ts")).kvExport,
  },
  "kv get": {
    synopsis: "Prints a value, or lists keys and values",
    load: async () => (await import("./kv/get.ts")).kvGet,
  },
  "kv import": {
    synopsis: "Writes entries from JSON",
    load: async () => (await import("./kv/import.ts")).kvImport,
  },
  "kv mv": {
    synopsis: "Renames a key or all keys with a prefix",
    load: async () => (await import("./kv/copy.ts")).kvMv,
  },
  "kv put": { synopsis: "Writes a value", load: async () => (await import("./kv/put.ts")).kvPut },
  "kv restore": {
    synopsis: "Restores a key, or the keys of a recursive delete",
    load: async () => (await import("./kv/restore.ts")).kvRestore,
  },
  "kv sync": {
    synopsis: "Makes the keys under a prefix equal to the files of a directory",
    load: async () => (await import("./kv/sync/sync.ts")).kvSync,
  },
  "kv tree": {
    synopsis: "Prints keys as a tree",
    load: async () => (await import("./kv/tree.ts")).kvTree,
  },
  leave: {
    synopsis: "Makes the agent leave its cluster and stop",
    load: async () => (await import("./leave.ts")).leave,
  },
  licenses: {
    synopsis: "Prints the licenses of Rollcall and its dependencies",
    load: async () => (await import("./licenses.ts")).licenses,
  },
  lock: {
    synopsis: "Runs a program while holding a lock",
    load: async () => (await import("./lock/lock.ts")).lock,
  },
  login: {
    synopsis: "Exchanges an identity for an ACL token",
    load: async () => (await import("./acl/login.ts")).login,
  },
  logout: {
    synopsis: "Deletes an ACL token that a login created",
    load: async () => (await import("./acl/login.ts")).logout,
  },
  maint: {
    synopsis: "Enables or disables maintenance mode of a node or service",
    load: async () => (await import("./maint.ts")).maint,
  },
  man: {
    synopsis: "Prints the manual page",
    load: async () => (await import("./help/man.ts")).createManCommand(COMMANDS),
  },
  members: {
    synopsis: "Lists the members of the cluster",
    load: async () => (await import("./members.ts")).members,
  },
  "migrate check": {
    synopsis: "Tells whether and how a datacenter can move from Consul",
    load: async () => (await import("./migrate/check.ts")).migrateCheck,
  },
  "migrate compare": {
    synopsis: "Compares Consul's answers with Rollcall's, on your own data",
    load: async () => (await import("./migrate/compare/compare.ts")).migrateCompare,
  },
  monitor: {
    synopsis: "Streams the logs of the agent",
    load: async () => (await import("./monitor.ts")).monitor,
  },
  "notify test": {
    synopsis: "Sends a test message to each receiver",
    load: async () => (await import("./notify/send-test.ts")).notifyTest,
  },
  "operator autopilot get-config": {
    synopsis: "Prints the Autopilot configuration",
    load: async () => (await import("./operator/autopilot.ts")).operatorAutopilotGetConfig,
  },
  "operator autopilot set-config": {
    synopsis: "Changes the Autopilot configuration",
    load: async () => (await import("./operator/autopilot.ts")).operatorAutopilotSetConfig,
  },
  "operator autopilot state": {
    synopsis: "Prints the state of the servers as Autopilot knows it",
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
    synopsis: "Transfers the leadership to another server",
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
    synopsis: "Establishes a peering with the token of another cluster",
    load: async () => (await import("./peering.ts")).peeringEstablish,
  },
  "peering exported-services": {
    synopsis: "Lists the services that a peer receives",
    load: async () => (await import("./peering.ts")).peeringExportedServices,
  },
  "peering generate-token": {
    synopsis: "Creates the token with which another cluster establishes a peering",
    load: async () => (await import("./peering.ts")).peeringGenerateToken,
  },
  "peering list": {
    synopsis: "Lists the peerings",
    load: async () => (await import("./peering.ts")).peeringList,
  },
  "peering read": {
    synopsis: "Prints a peering and the state of its stream",
    load: async () => (await import("./peering.ts")).peeringRead,
  },
  "query create": {
    synopsis: "Creates a prepared query, such as a failover",
    load: async () => (await import("./query/write-commands.ts")).queryCreate,
  },
  "query delete": {
    synopsis: "Deletes a prepared query",
    load: async () => (await import("./query/write-commands.ts")).queryDelete,
  },
  "query list": {
    synopsis: "Lists the prepared queries",
    load: async () => (await import("./query/read-commands.ts")).queryList,
  },
  "query read": {
    synopsis: "Prints a prepared query's settings",
    load: async () => (await import("./query/read-commands.ts")).queryRead,
  },
  "query run": {
    synopsis: "Prints the instances that a prepared query returns now",
    load: async () => (await import("./query/read-commands.ts")).queryRun,
  },
  "query update": {
    synopsis: "Changes a prepared query",
    load: async () => (await import("./query/write-commands.ts")).queryUpdate,
  },
  recover: {
    synopsis: "Recovers a cluster that has lost the majority of its servers",
    load: async () => (await import("./recover.ts")).recover,
  },
  reload: {
    synopsis: "Reloads the configuration files of the agent",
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
    synopsis: "Creates the token and the file of one more client of a secure cluster",
    load: async () => (await import("./secure/add-client.ts")).secureAddClient,
  },
  "secure add-datacenter": {
    synopsis: "Writes the files of one more datacenter, and creates its tokens",
    load: async () => (await import("./secure/add-datacenter.ts")).secureAddDatacenter,
  },
  "secure add-server": {
    synopsis: "Creates the token and the files of one more server of a secure cluster",
    load: async () => (await import("./secure/add-server.ts")).secureAddServer,
  },
  "secure add-service": {
    synopsis: "Creates a service's policy and token file, or rotates its token",
    load: async () => (await import("./secure/add-service.ts")).secureAddService,
  },
  "secure create-tokens": {
    synopsis: "Creates the tokens that the files of the agents name",
    load: async () => (await import("./secure/create-tokens.ts")).secureCreateTokens,
  },
  "secure enable-auto-config": {
    synopsis: "Lets machines that a tool creates join with a JWT",
    load: async () => (await import("./secure/enable-auto-config.ts")).secureEnableAutoConfig,
  },
  "secure export": {
    synopsis: "Prints the files of one machine, for secure install",
    load: async () => (await import("./secure/export.ts")).secureExport,
  },
  "secure init": {
    synopsis: "Writes the files to encrypt a new or a running cluster",
    load: async () => (await import("./secure/init.ts")).secureInit,
  },
  "secure install": {
    synopsis: "Installs the files of this machine, with their owner and mode",
    load: async () => (await import("./secure/install.ts")).secureInstall,
  },
  "secure issue-jwt": {
    synopsis: "Prints a JWT and the files of a new machine, for secure install",
    load: async () => (await import("./secure/issue-jwt.ts")).secureIssueJwt,
  },
  "secure renew": {
    synopsis: "Renews the certificates that secure init has written",
    load: async () => (await import("./secure/renew.ts")).secureRenew,
  },
  "secure replace-management-token": {
    synopsis: "Replaces the token with all permissions, also in all files",
    load: async () =>
      (await import("./secure/replace-management-token.ts")).secureReplaceManagementToken,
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
    synopsis: "Overrules a wrong health check that removes a whole service from DNS",
    load: async () => (await import("./services/fail-open.ts")).servicesFailOpen,
  },
  "services register": {
    synopsis: "Registers services with the local agent",
    load: async () => (await import("./services/register.ts")).servicesRegister,
  },
  "snapshot decode": {
    synopsis: "Prints the content of a snapshot file as JSON",
    load: async () => (await import("./snapshot/decode.ts")).snapshotDecode,
  },
  "snapshot inspect": {
    synopsis: "Verifies a snapshot file and prints its metadata",
    load: async () => (await import("./snapshot/inspect.ts")).snapshotInspect,
  },
  "snapshot restore": {
    synopsis: "Replaces the state of the servers with a snapshot",
    load: async () => (await import("./snapshot/restore.ts")).snapshotRestore,
  },
  "snapshot save": {
    synopsis: "Saves the state of the servers to a file",
    load: async () => (await import("./snapshot/save.ts")).snapshotSave,
  },
  status: {
    synopsis: "Says whether the cluster is healthy, and lists its problems",
    load: async () => (await import("./status/status.ts")).status,
  },
  "tls ca create": {
    synopsis: "Creates a certificate authority",
    load: async () => (await import("./tls/ca-create.ts")).tlsCaCreate,
  },
  "tls cert create": {
    synopsis: "Creates a certificate for a server, a client or commands",
    load: async () => (await import("./tls/cert-create.ts")).tlsCertCreate,
  },
  top: {
    synopsis: "Lists the callers that cause the most load",
    load: async () => (await import("./top.ts")).top,
  },
  troubleshoot: {
    synopsis: "Tells why a service cannot reach another",
    load: async () => (await import("./troubleshoot/services.ts")).troubleshootServices,
  },
  "troubleshoot ports": {
    synopsis: "Tells which TCP ports of a server accept connections",
    load: async () => (await import("./troubleshoot/ports.ts")).troubleshootPorts,
  },
  "troubleshoot proxy": {
    synopsis: "Tells whether an Envoy can reach an upstream",
    load: async () => (await import("./troubleshoot/proxy.ts")).troubleshootProxy,
  },
  "troubleshoot upstreams": {
    synopsis: "Lists the upstreams of an Envoy",
    load: async () => (await import("./troubleshoot/upstreams.ts")).troubleshootUpstreams,
  },
  undo: {
    synopsis: "Reverts the changes of one request",
    load: async () => (await import("./history/undo.ts")).undo,
  },
  "usage graph": {
    synopsis: "Lists which services look up which services",
    load: async () => (await import("./usage.ts")).usageGraph,
  },
  "usage key": {
    synopsis: "Lists who reads or writes the keys with a prefix",
    load: async () => (await import("./usage.ts")).usageKey,
  },
  "usage service": {
    synopsis: "Lists who looks up a service",
    load: async () => (await import("./usage.ts")).usageService,
  },
  "usage token": {
    synopsis: "Lists from where a token is used, and for what",
    load: async () => (await import("./usage.ts")).usageToken,
  },
  "usage unused": {
    synopsis: "Lists the tokens, services and keys that nobody uses",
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
    synopsis: "Watches for changes, and runs a program after each one",
    load: async () => (await import("./watch.ts")).watch,
  },
};

/** Commands and groups of Consul that Rollcall does not implement, with the reason. */
export const UNSUPPORTED_COMMANDS: Readonly<Record<string, string>> = {
  "operator utilization": "it reports the usage of Consul Enterprise to its manufacturer",
  resource: "it belongs to an experimental API of Consul",
};

export const GROUPS: Readonly<Record<string, Group>> = {
  acl: {
    synopsis: "Manages access control: tokens, policies, roles and logins",
    usage: `
  Requests need a token with the permissions that they use. Create the first
  token, and one for a service:

      $ rollcall acl bootstrap
      $ export CONSUL_HTTP_TOKEN=<SecretID>
      $ rollcall acl policy create -name=read-keys -rules=@rules.hcl
      $ rollcall acl token create -policy-name=read-keys`,
  },
  "acl auth-method": {
    synopsis: "Manages the auth methods, which verify the identities of logins",
    usage: `
  An auth method trusts tokens of another system, such as Kubernetes. Binding
  rules define the permissions of its logins.

      $ rollcall acl auth-method create -name=ci -type=jwt -config=@jwt.json
      $ rollcall acl auth-method list`,
  },
  "acl binding-rule": {
    synopsis: "Manages the rules that give permissions to logins",
    usage: `
  A login gets the permissions of all rules whose selector matches its identity.

      $ rollcall acl binding-rule create -method=ci -bind-type=role \\
          -bind-name=deploy -selector='value.branch==main'
      $ rollcall acl binding-rule list -method=ci`,
  },
  "acl policy": {
    synopsis: "Manages the policies, which contain rules",
    usage: `
  Tokens and roles link to policies.

      $ rollcall acl policy create -name=read-keys -rules=@rules.hcl
      $ rollcall acl policy read -name=read-keys`,
  },
  "acl role": {
    synopsis: "Manages the roles: permissions that tokens share",
    usage: `
      $ rollcall acl role create -name=crawler -policy-name=read-keys
      $ rollcall acl role list`,
  },
  "acl templated-policy": {
    synopsis: "Prints the built-in policies with variables",
    usage: `
      $ rollcall acl templated-policy list
      $ rollcall acl templated-policy preview -name=builtin/service -var=name:web`,
  },
  "acl token": {
    synopsis: "Manages the tokens",
    usage: `
  A token has an accessor ID, which identifies it, and a secret ID, which
  requests send.

      $ rollcall acl token create -policy-name=read-keys
      $ rollcall acl token list
      $ rollcall acl token delete -accessor-id=<id>`,
  },
  backup: {
    synopsis: "Lists, tests and restores the backups that the servers make",
    usage: `
  The servers make backups if their configuration has a "backup" block. These
  commands read the directory or bucket themselves. Run them where the backups
  are, as a user who may read them.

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
    synopsis: "Manages config entries, the settings of the service mesh",
    usage: `
  An entry has a kind, such as service-defaults, and a name.

      $ rollcall config write web.hcl
      $ rollcall config list -kind=service-defaults
      $ rollcall config read -kind=service-defaults -name=web`,
  },
  connect: {
    synopsis: "Runs proxies of the service mesh",
    usage: `
  Proxies encrypt connections between services, and intentions authorize them.

      $ rollcall connect proxy -sidecar-for=web`,
  },
  "connect ca": {
    synopsis: "Manages the certificate authority of the service mesh",
    usage: `
  The certificate authority signs the certificates of services and agents.

      $ rollcall connect ca get-config`,
  },
  intention: {
    synopsis: "Manages intentions: which services may connect to each other",
    usage: `
  Allow connections from web to db, and deny all others to db:

      $ rollcall intention create web db
      $ rollcall intention create -deny '*' db
      $ rollcall intention check web db`,
  },
  kv: {
    synopsis: "Reads and writes the key/value store",
    usage: `
  Write a value, read it with its metadata, delete it:

      $ rollcall kv put redis/config/connections 5
      $ rollcall kv get -detailed redis/config/connections
      $ rollcall kv delete redis/config/connections

  Print all keys as a tree, rename some of them:

      $ rollcall kv tree
      $ rollcall kv mv -recurse redis/ cache/

  Copy the keys under a prefix to another cluster:

      $ rollcall kv export app/ | rollcall kv import -http-addr=10.0.0.9:8500 -`,
  },
  migrate: {
    synopsis: "Guides the move from Consul",
    usage: `
  Find out what blocks a move, and when the next server may be replaced:

      $ rollcall migrate check /etc/consul.d`,
  },
  notify: {
    synopsis: "Tests the messages that the servers send when something fails",
    usage: `
  The "notify" block in the configuration of the servers names the receivers,
  such as the webhook of a chat. Check that each of them gets its messages:

      $ rollcall notify test`,
  },
  operator: {
    synopsis: "Operates the servers of a datacenter",
    parameters: "[options]",
    usage: `
  Tools for cluster operators. Incorrect use can cause a loss of quorum and of
  data.`,
  },
  "operator autopilot": {
    synopsis: "Prints and changes the Autopilot configuration",
    parameters: "[options]",
    usage: `
  Autopilot removes dead servers and promotes new servers to voters.`,
  },
  "operator raft": {
    synopsis: "Lists and removes Raft servers, and transfers the leadership",
    parameters: "[options]",
    usage: `
  The servers of a datacenter replicate all changes with the Raft protocol.`,
  },
  "operator usage": {
    synopsis: "Counts the nodes, services and instances",
    usage: `
  The numbers of a datacenter, or of all datacenters.`,
  },
  secure: {
    synopsis: "Creates clusters with encryption and access control",
    usage: `
  Write the configuration, certificates and keys of three servers and of all
  clients:

      $ rollcall secure init 10.0.0.1 10.0.0.2 10.0.0.3`,
  },
  snapshot: {
    synopsis: "Saves and restores the state of the servers",
    usage: `
  A snapshot contains the complete state of the servers: the catalog, keys and
  values, sessions, prepared queries and ACLs. Store backups on other machines.

      $ rollcall snapshot save backup.snap
      $ rollcall snapshot inspect backup.snap
      $ rollcall snapshot restore backup.snap`,
  },
  peering: {
    synopsis: "Manages the peerings with other clusters",
    usage: `
  Peered clusters share the services that they export to each other. Create a
  token in one cluster, and use it in the other:

      $ rollcall peering generate-token -name=west
      $ rollcall peering establish -name=east -peering-token=<token>`,
  },
  query: {
    synopsis: "Manages prepared queries, for failover between datacenters",
    usage: `
  A prepared query is a stored service lookup that can filter instances and fail
  over to other datacenters. Callers look it up as NAME.query.consul.

      $ rollcall query create payments -failover=dc2
      $ rollcall query run payments`,
  },
  services: {
    synopsis: "Registers services with the agent, and exports them to peers",
    usage: `
  Registrations change the local agent only. To list the services of all
  agents, use "rollcall catalog services".

      $ rollcall services register -name=web -port=80
      $ rollcall services deregister -id=web`,
  },
  tls: {
    synopsis: "Creates certificates for encrypted connections between agents",
    parameters: "<subcommand> [options]",
    usage: `
  Create an authority, and a certificate for each agent:

      $ rollcall tls ca create
      $ rollcall tls cert create -server
      $ rollcall tls cert create -client`,
  },
  "tls ca": {
    synopsis: "Manages certificate authorities",
    parameters: "[options]",
    usage: `
  The authority signs the certificates of all agents.

      $ rollcall tls ca create`,
  },
  "tls cert": {
    synopsis: "Manages the certificates of agents",
    parameters: "[options]",
    usage: `
  Run this command in the directory of the authority's files.

      $ rollcall tls cert create -server`,
  },
  usage: {
    synopsis: "Tells who uses a service, a key or a token",
    usage: `
  The servers record the last uses for 90 days. Ask before you delete:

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
