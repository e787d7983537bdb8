/** Makes sure that no command can overwrite or delete something without a review of its guards. */
import { expect, test } from "vitest";
import { COMMANDS } from "./registry.ts";

/**
 * Before you add a command, make its help say what it destroys, what it verifies first, and how to
 * override that check. A command that Consul also has must never prompt in a script.
 */
const REVIEWED = `
  acl auth-method delete, acl auth-method update, acl binding-rule delete,
  acl binding-rule update, acl bootstrap, acl policy delete, acl policy update, acl role delete,
  acl role update, acl set-agent-token, acl token delete, acl token update, agent,
  backup restore, config delete, config write, connect ca set-config, connect expose, debug,
  exec, force-leave, history purge, intention create, intention delete, keyring, kv cp,
  kv delete, kv export, kv import, kv mv, kv put, kv restore, kv sync, leave, login, logout,
  operator accept-source, operator autopilot set-config, operator raft remove-peer,
  peering delete, peering establish, peering generate-token, query delete, query update, recover,
  secure add-client, secure add-datacenter, secure add-server, secure add-service,
  secure create-tokens, secure enable-auto-config, secure init, secure install, secure remove,
  secure renew, secure replace-management-token, secure rotate-backup-keys, secure rotate-ca,
  services deregister, services export, services fail-open, services register, snapshot restore,
  snapshot save, tls ca create, tls cert create, undo`
  .split(",")
  .map((name) => name.trim());

const DESTRUCTIVE_NAME =
  /\b(?:delete|deregister|destroy|import|install|leave|mv|prune|purge|put|recover|remove|renew|replace|reset|restore|revoke|rotate|set|sync|undo|uninstall|update|write)\b/;
const DESTRUCTIVE_SYNOPSIS = /^(?:Changes|Deletes|Removes|Replaces) /;

test("each command that seems to overwrite or delete something has been reviewed", () => {
  const missing = Object.entries(COMMANDS)
    .filter(
      ([name, { synopsis }]) => DESTRUCTIVE_NAME.test(name) || DESTRUCTIVE_SYNOPSIS.test(synopsis),
    )
    .map(([name]) => name)
    .filter((name) => !REVIEWED.includes(name));
  expect(missing).toEqual([]);
});

test("each reviewed command exists", () => {
  expect(REVIEWED.filter((name) => !(name in COMMANDS))).toEqual([]);
});
