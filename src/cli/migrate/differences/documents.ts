/** The input that Consul ignores or misreads, and that Rollcall applies or rejects. */
import { findCutInRules } from "../../../acl/index.ts";
import { CONFIG_ENTRIES, type ConfigEntryKind } from "../../../model/index.ts";
import { hasDurationWithoutUnit } from "../../../mesh/config-entries/index.ts";
import { all, entries } from "../facts.ts";
import { BY_REQUESTS, type Rows } from "./row.ts";

const BY_FILES = "The check can't see the files that your scripts pass to commands";
const KINDS = Object.keys(CONFIG_ENTRIES) as ConfigEntryKind[];

export const DOCUMENTS: Rows = {
  "cut-policies": {
    subject:
      "ACL rules with a missing comma, value or closing brace, or with text after the final brace",
    consul: "The policy is saved, and the rules after the mistake are ignored",
    rollcall:
      "New rules are rejected. Stored policies keep their meaning, and `rollcall status` lists them",
    reason: "An ignored deny rule leaves access open",
    difference: [
      "A syntax mistake cuts off the rules of these policies. They keep their meaning, but Rollcall rejects the same rules in a new policy. Fix them, and the files that they came from.",
      ({ snapshot }) =>
        snapshot.state.acl.policies().flatMap(({ Name, Rules }) => {
          const cut = findCutInRules(Rules);
          return cut === undefined ? [] : `${Name}: ${cut}`;
        }),
    ],
  },
  "cut-files": {
    subject:
      "The same mistakes in an `.hcl` file, a last key without a value, or a comment whose line ends with only CR",
    consul: "The text after the mistake is ignored",
    rollcall: "The file is rejected",
    reason: "An ignored setting can leave an agent unprotected",
    detectedBy: "config-errors",
  },
  "misread-numbers": {
    subject:
      "An HCL number with a leading zero, a fraction where a setting needs an integer, or an integer with too many digits in a free-form map such as a proxy's `config`",
    consul:
      "`port = 0443` is read as octal and becomes 291, `80.5` becomes 80, and the integer can be rounded",
    rollcall: "The agent configuration, service definition or config entry is rejected",
    reason: "A number must not turn into another number",
    detectedBy: "config-errors",
  },
  "unquoted-text": {
    subject:
      "A number or boolean in a config entry's text field, such as `Meta { version = 1.10 }`",
    consul: '`1.10` is stored as `"1.1"`, and `true` as `"1"`',
    rollcall: "The value is stored as you typed it",
    reason: "Version 1.10 is not version 1.1",
    noDetector: BY_FILES,
  },
  "durations-without-unit": {
    subject:
      "A positive duration below 1,000,000 without a unit in a config entry, such as `ConnectTimeout = 15`",
    consul: "The number means nanoseconds",
    rollcall: "The write is rejected. Stored entries keep their values",
    reason: "The author almost certainly meant seconds or milliseconds",
    difference: [
      'These config entries have a duration below one millisecond. If their files lack a unit, Rollcall rejects the next write. Add one, as in "15s".',
      all(...KINDS.map((kind) => entries(kind, hasDurationWithoutUnit))),
    ],
  },
  "repeated-keys": {
    subject:
      "A repeated key or a second document in a file for `config write`, `intention create`, `kv import` or another command, or in `peers.json`",
    consul: "The values are merged, or one of them is ignored",
    rollcall:
      "The file is rejected. In agent configuration and service definitions, a repeated key only causes a warning, unless a `config_entries.bootstrap` entry gives one field different values in two blocks or spellings",
    reason: "Two merged `service-intentions` entries can allow traffic that neither one allows",
    noDetector: BY_FILES,
  },
  "dropped-fields": {
    subject: "A JSON request body has two values for one key, or fields after its final brace",
    consul: "The values are merged, or some are ignored",
    rollcall: "The request fails with status 400",
    reason: "A request must do what it says",
    noDetector: BY_REQUESTS,
  },
  "service-files": {
    subject:
      "`services register` with a top-level `check` block, or with files that define no service",
    consul: "The command ignores the check, and succeeds even if it registers nothing",
    rollcall:
      "The check is registered with the service that its `service_id` refers to. The command fails if the files don't define that service, or any service. `services deregister` also fails if they define none",
    reason: "A service without its check always looks healthy",
    noDetector: BY_FILES,
  },
  "file-encodings": {
    subject: "A text file that isn't UTF-8",
    consul: "Invalid bytes in JSON become `U+FFFD`, and a byte order mark is usually an error",
    rollcall:
      "UTF-8 and UTF-16 files with a byte order mark are accepted. Other invalid bytes are rejected, except in the comments of a PEM file",
    reason: "A name must not be stored garbled",
    detectedBy: "config-errors",
  },
  "large-files": {
    subject: "A configuration file or a command's input is very large",
    consul: "The file is read, whatever its size",
    rollcall:
      "A file over the `file_size` or `import_size` [limit](../reference/limits.md) is rejected",
    reason: "Passing the wrong file must not exhaust the machine's memory",
    detectedBy: "config-errors",
  },
  "joined-addresses": {
    subject: "Several addresses in one `retry_join` string",
    consul: "The string is treated as one host, so the agent never joins",
    rollcall: "The agent tries each address and logs a warning",
    reason: "The meaning is clear",
    detectedBy: "config-warnings",
  },
  "agent-token-file": {
    subject: "`acl set-agent-token` with a file that contains more than the secret",
    consul: "The whole text becomes the token",
    rollcall: "The command fails",
    reason: "The agent's requests would fail with `ACL not found`",
    noDetector: BY_FILES,
  },
  "import-fields": {
    subject:
      "A `kv import` entry with an unknown field, or with a partition other than the default",
    consul: "The field is ignored",
    rollcall: "The file is rejected",
    reason: "A misspelled `value` field would import an empty value",
    noDetector: BY_FILES,
  },
  "unused-flags": {
    subject:
      "`services register` with both a file and flags such as `-port`; `intention create -file` with `-allow`, `-deny`, `-meta`, an unknown field or no file; `config write -modify-index` without `-cas`",
    consul: "The flag or field is ignored",
    rollcall: "The command fails",
    reason: "A command must do what it says",
    noDetector: "The check can't see your scripts",
  },
};
