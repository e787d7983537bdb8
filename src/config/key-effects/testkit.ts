/**
 * Verifies that tests show the effect of configuration keys. With `KEY_EFFECTS=1`, which the part
 * `key-effects` of the nightly suite sets, a test in a file of `TESTED_IN` that sets one of the
 * file's keys runs again without that key, until one fails for each key.
 */
import { afterAll, afterEach, beforeEach, expect, TestRunner, type RunnerTask } from "vitest";
import { isPlainMap, type Plain } from "../../encoding/hcl/index.ts";
import { pause } from "../../platform/index.ts";
import { nodePlatform } from "../../platform/node/index.ts";
import { KEYS } from "../keys/table.ts";
import { Settings } from "../settings.ts";

export const words = (text: string): readonly string[] => text.trim().split(/\s+/);
export const below = (parent: string, names: string): readonly string[] =>
  words(names).map((name) => `${parent}.${name}`);

/** Keys with an effect, by the file that tests this effect. `*` stands for any name. */
export const TESTED_IN: Readonly<Record<string, readonly string[]>> = {
  "src/agent/mesh/grpc-listeners.test.ts": [
    ...words("ports.grpc ports.grpc_tls addresses.grpc addresses.grpc_tls"),
    "limits.transparent_proxy_max_services",
  ],
  "src/agent/containers/watch-containers.test.ts": below("containers", "enabled host"),
  "test/sim/scenarios/read-replicas.test.ts": words("read_replica non_voting_server"),
  "test/sim/agent/settings.test.ts": [
    ...words(`datacenter primary_datacenter acl_datacenter node_name node_id disable_host_node_id node_meta
      server bootstrap bootstrap_expect data_dir
      bind_addr client_addr addresses.http addresses.dns advertise_addr advertise_addr_wan
      advertise_addr_ipv4 advertise_addr_ipv6 advertise_addr_wan_ipv4 advertise_addr_wan_ipv6
      tagged_addresses translate_wan_addrs default_query_time max_query_time discovery_max_stale
      session_ttl_min service services check checks check_output_max_size check_update_interval
      disable_external_checks external_check_targets discard_check_output enable_script_checks enable_local_script_checks disable_coordinates
      auto_reload_config locality.region locality.zone disable_http_unprintable_char_filter log_level log_json acl_enforce_version_8`),
    ...below("ports", "http dns serf_lan serf_wan server"),
    ...below("unix_sockets", "user group mode"),
    ...below(
      "http_config",
      "block_endpoints response_headers allow_write_http_from allowed_hosts max_header_bytes use_cache",
    ),
    ...below(
      "limits",
      "https_handshake_timeout http_max_conns_per_client kv_max_value_size memory_max_bytes txn_max_req_len",
    ),
    ...below(
      "telemetry",
      `metrics_prefix prometheus_retention_time prefix_filter filter_default disable_hostname
       statsd_address statsite_address dogstatsd_addr dogstatsd_tags`,
    ),
  ],
  "test/sim/agent/service-health-metric.test.ts": below("telemetry", "service_health"),
  "src/agent/auto-config/auto-encrypt.test.ts": below("auto_encrypt", "tls dns_san ip_san"),
  "src/config/derive-auto-config.test.ts": [
    ...below(
      "auto_config",
      "enabled intro_token intro_token_file server_addresses dns_sans ip_sans authorization.enabled",
    ),
    ...below(
      "auto_config.authorization.static",
      `jwks_url jwks_ca_cert oidc_discovery_url oidc_discovery_ca_cert bound_issuer jwt_validation_pub_keys
       bound_audiences claim_assertions jwt_supported_algs claim_mappings list_claim_mappings
       expiration_leeway not_before_leeway clock_skew_leeway`,
    ),
  ],
  "src/agent/pools/gateway-tunnel.test.ts": words(
    "connect.enable_mesh_gateway_wan_federation primary_gateways primary_gateways_interval",
  ),
  "test/sim/agent/gossip-settings.test.ts": [
    ...words(`serf_lan serf_wan serf_lan_allowed_cidrs serf_wan_allowed_cidrs start_join start_join_wan retry_join retry_join_wan retry_interval
      retry_interval_wan retry_max retry_max_wan rejoin_after_leave reconnect_timeout
      reconnect_timeout_wan advertise_reconnect_timeout encrypt encrypt_verify_incoming encrypt_verify_outgoing
      disable_keyring_file`),
    ...["gossip_lan", "gossip_wan"].flatMap((pool) =>
      below(
        pool,
        "gossip_interval gossip_nodes probe_interval probe_timeout retransmit_mult suspicion_mult",
      ),
    ),
  ],
  "test/sim/agent/full-storage.test.ts": ["limits.storage_max_bytes"],
  "test/sim/agent/rate-limits.test.ts": [
    ...below("limits", "rpc_rate rpc_max_burst"),
    ...below("limits.request_limits", "mode read_rate write_rate"),
  ],
  "src/cli/backup/encrypted-backups.test.ts": below("backup", "secret_key public_keys encrypt"),
  "test/sim/agent/usage.test.ts": ["usage.enabled"],
  "test/sim/agent/server-settings.test.ts": [
    ...words("raft_snapshot_threshold raft_snapshot_interval raft_trailing_logs replicate"),
    ...below("backup", "interval retain path s3"),
    ...below("history", "retention exclude_prefixes"),
    ...below("performance", "raft_multiplier leave_drain_time rpc_hold_timeout"),
    ...below(
      "limits",
      "rpc_client_timeout rpc_handshake_timeout rpc_max_conns_per_client kv_versions",
    ),
    ...below(
      "autopilot",
      `cleanup_dead_servers last_contact_threshold max_trailing_logs min_quorum
       server_stabilization_time`,
    ),
  ],
  "src/server/grpc/services.test.ts": ["rpc.enable_streaming"],
  "src/dns/settings.test.ts": [
    ...words("domain alt_domain recursors"),
    ...below(
      "dns_config",
      `allow_stale max_stale node_ttl service_ttl only_passing a_record_limit udp_answer_limit
       enable_truncate disable_compression enable_additional_node_meta_txt recursor_timeout recursor_strategy
       soa.refresh soa.retry soa.expire soa.min_ttl`,
    ),
  ],
  "src/config/derive-tls.test.ts": [
    ...words(`ca_file ca_path cert_file key_file tls_min_version tls_cipher_suites tls_prefer_server_cipher_suites
      verify_incoming verify_incoming_rpc verify_incoming_https verify_outgoing verify_server_hostname server_name
      enable_agent_tls_for_checks addresses.https ports.https`),
    ...["defaults", "internal_rpc", "https"].flatMap((block) =>
      below(
        `tls.${block}`,
        "ca_file ca_path cert_file key_file tls_min_version tls_cipher_suites verify_incoming",
      ),
    ),
    ...["defaults", "internal_rpc"].flatMap((block) =>
      below(`tls.${block}`, "verify_outgoing verify_server_hostname"),
    ),
  ],
  "test/sim/agent/tls-settings.test.ts": [
    ...below(
      "tls.grpc",
      "ca_file ca_path cert_file key_file tls_min_version tls_cipher_suites verify_incoming use_auto_cert",
    ),
    ...words("defaults internal_rpc https grpc").map((block) => `tls.${block}.tls_ecdh_curves`),
    "revoked_keys",
  ],
  "test/sim/agent/later-consul.test.ts": ["skip_record_types"],
  "src/agent/start/reload-config.test.ts": ["enable_debug"],
  "test/sim/agent/outage.test.ts": below("dns_config", "use_cache cache_max_age"),
  "src/agent/calls/cache-file.test.ts": below("cache", "persist"),
  "src/rpc/cache/agent-cache.test.ts": below("cache", "entry_fetch_rate entry_fetch_max_burst"),
  "src/http/web-ui.test.ts": [
    ...words("ui ui_dir ui_content_path"),
    ...below("ui_config", "enabled dir content_path dashboard_url_templates"),
  ],
  "src/http/routes/metrics-proxy.test.ts": [
    "ui_config.metrics_provider",
    ...below(
      "ui_config.metrics_proxy",
      "base_url path_allowlist add_headers add_headers.name add_headers.value",
    ),
  ],
  "src/agent/mesh/bootstrap-entries.test.ts": ["config_entries.bootstrap"],
  "src/agent/watches/watches.test.ts": ["watches"],
  "src/agent/local/sidecars.test.ts": below("ports", "sidecar_min_port sidecar_max_port"),
  "src/agent/local/exposed-checks.test.ts": below("ports", "expose_min_port expose_max_port"),
  "src/agent/local/proxy-settings.test.ts": ["enable_central_service_config"],
  "src/agent/mesh/default-intention-policy.test.ts": ["default_intention_policy"],
  "src/agent/events/remote-exec.test.ts": ["disable_remote_exec"],
  "src/agent/identity/tokens.test.ts": [
    ...below(
      "acl.tokens",
      `default agent agent_master agent_recovery master initial_management replication
       config_file_service_registration dns`,
    ),
    ...words(`acl_token acl_agent_token acl_agent_master_token acl_master_token acl_replication_token
      acl.enable_token_persistence`),
  ],
  "src/server/peering/peering.test.ts": ["peering.enabled"],
  "src/config/derive-connect.test.ts": [
    ...words("connect.enabled connect.ca_provider connect.ca_config auto_encrypt.allow_tls"),
    ...below(
      "connect.ca_config",
      `private_key private_key_type private_key_bits root_cert root_cert_ttl intermediate_cert_ttl leaf_cert_ttl
       csr_max_per_second csr_max_concurrent address token root_pki_path root_pki_namespace intermediate_pki_path
       intermediate_pki_namespace ca_file ca_path cert_file key_file tls_server_name tls_skip_verify`,
    ),
  ],
  "src/agent/notify/notifier.test.ts": below(
    "notify",
    "receiver token expect heartbeat_url ui_url",
  ),
  "src/agent/monitoring/audit-log.test.ts": below(
    "audit",
    "enabled sink sink.*.path sink.*.rotate_bytes sink.*.rotate_duration sink.*.rotate_max_files",
  ),
  "src/server/routing/primary-datacenter.test.ts": words(
    "acl.enable_token_replication enable_acl_replication",
  ),
  "src/rpc/acl-client.test.ts": words(`acl.enabled acl.default_policy acl.down_policy acl.token_ttl
    acl.policy_ttl acl.role_ttl acl.enable_key_list_policy acl_default_policy acl_down_policy acl_ttl
    acl_enable_key_list_policy`),
  "src/cli/agent/agent-command.test.ts": words(
    `leave_on_terminate skip_leave_on_interrupt pid_file log_file enable_syslog syslog_facility
     log_rotate_bytes log_rotate_duration log_rotate_max_files`,
  ),
  "src/agent/start/last-seen.test.ts": ["server_rejoin_age_max"],
  "src/config/check-fields.test.ts": [
    ...below(
      "check",
      `id name notes service_id token status args http header method body disable_redirects output_max_size
       tcp tcp_use_tls udp interval docker_container_id shell grpc grpc_use_tls tls_server_name tls_skip_verify
       alias_node alias_service timeout ttl h2ping h2ping_use_tls os_service success_before_passing
       failures_before_warning failures_before_critical deregister_critical_service_after`,
    ),
    ...below(
      "service",
      `kind id name tags address tagged_addresses.*.address tagged_addresses.*.port meta port socket_path check
       checks token weights.passing weights.warning enable_tag_override connect.native connect.sidecar_service`,
    ),
    ...below(
      "service.proxy",
      `destination_service_name destination_service_id local_service_address local_service_port
       local_service_socket_path transparent_proxy.outbound_listener_port transparent_proxy.dialed_directly mode
       config mesh_gateway.mode expose.checks expose.paths expose.paths.listener_port expose.paths.path
       expose.paths.protocol expose.paths.local_path_port upstreams`,
    ),
    ...below(
      "service.proxy.upstreams",
      `destination_type destination_name destination_peer datacenter local_bind_address local_bind_port local_bind_socket_path
       local_bind_socket_mode config mesh_gateway.mode`,
    ),
  ],
  "src/agent/watches/watch-definition.test.ts": [
    ...below(
      "watches",
      `type datacenter token stale handler handler_type args key prefix filter service tag passingonly state name
       service_id`,
    ),
    ...below("watches.http_handler_config", "path method timeout header tls_skip_verify"),
  ],
};

/**
 * Fails the current file unless, for each of its keys in `TESTED_IN`, one of its tests fails
 * without this key.
 */
export function requireEffects(file: string): void {
  const unproven = new Set(TESTED_IN[file]);
  const used = new Set<string>();
  let omitted: string | undefined;
  const restore = interceptSettings((given) => {
    for (const key of unproven) {
      if (removeKey(new Map(given), key)) used.add(key);
    }
    if (omitted !== undefined) removeKey(given, omitted);
  });
  const { clock } = nodePlatform();
  let tests: RunnerTask | undefined;
  let startedAt = clock.now();
  beforeEach(() => {
    used.clear();
    startedAt = clock.now();
  });
  afterEach(async ({ task }) => {
    tests = task.file;
    if (task.result?.state === "fail") return;
    const passes = async (): Promise<boolean> => {
      try {
        await TestRunner.getTestFn(task)();
        return true;
      } catch {
        return false;
      }
    };
    // Without its key, a test can wait forever.
    const timeoutMs = 4 * (clock.now() - startedAt) + 3000;
    const needed: string[] = [];
    for (omitted of Array.from(used)) {
      const ended = new AbortController();
      if (
        !(await Promise.race([passes(), pause(clock, timeoutMs, ended.signal).then(() => false)]))
      ) {
        needed.push(omitted);
      }
      ended.abort();
    }
    omitted = undefined;
    // Run the test once more with all keys. A test that cannot run twice fails whichever key is
    // omitted, and so proves nothing.
    if (needed.length > 0 && (await passes())) for (const key of needed) unproven.delete(key);
  });
  afterAll(() => {
    restore();
    if (tests === undefined || !hasPassed(tests)) return;
    expect([...unproven].join(" "), "keys without which all tests of this file pass").toBe("");
  });
}

/** Whether all tests have run, and passed. */
const hasPassed = (task: RunnerTask): boolean =>
  task.type === "suite" ? task.tasks.every(hasPassed) : task.result?.state === "pass";

/**
 * Calls `change` with the values of each configuration, before the first one is read.
 *
 * @returns a function that ends this
 */
function interceptSettings(change: (given: Map<string, Plain>) => void): () => void {
  const { prototype } = Settings;
  const original = Object.getOwnPropertyDescriptors(prototype);
  const changed = new WeakSet<Settings>();
  for (const name of ["has", "get"] as const) {
    const value = function (this: Settings, key: string): unknown {
      if (!changed.has(this)) change(this.given as Map<string, Plain>);
      changed.add(this);
      return original[name].value?.call(this, key);
    };
    Object.defineProperty(prototype, name, { value });
  }
  return () => void Object.defineProperties(prototype, original);
}

/**
 * Removes a key of the table, or a key in the blocks of one.
 *
 * @returns whether it was set
 */
function removeKey(given: Map<string, Plain>, name: string): boolean {
  // The singular keys are merged into the lists.
  const key = name.replace(/^(service|check)(?=\.|$)/, "$1s");
  const parent = KEYS.find((row) => key.startsWith(`${row.key}.`))?.key;
  if (parent === undefined) return given.delete(key);
  const before = given.get(parent);
  if (before === undefined) return false;
  given.set(parent, withoutPath(before, key.slice(parent.length + 1).split(".")));
  return JSON.stringify(given.get(parent)) !== JSON.stringify(before);
}

function withoutPath(value: Plain, path: readonly string[]): Plain {
  if (Array.isArray(value)) return value.map((item: Plain) => withoutPath(item, path));
  if (!isPlainMap(value)) return value;
  const [first, ...rest] = path;
  const entries = Object.entries(value).flatMap(([name, item]) => {
    if (name !== first && first !== "*") return [[name, item] as const];
    return rest.length === 0 ? [] : [[name, withoutPath(item, rest)] as const];
  });
  return Object.fromEntries(entries);
}
