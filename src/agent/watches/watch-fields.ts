/**
 * The fields of an entry of `watches`. The parser accepts the names in these tables, and the
 * reference shows the meanings.
 */
import type { BlockFields } from "../../config/index.ts";

/** The fields that every type of watch has. */
// oxfmt-ignore
export const WATCH_FIELDS = {
  type: ["text", "What to watch: a `key`, all keys under a prefix (`keyprefix`), the list of `services` or `nodes`, the instances of a `service`, `checks`, user events (`event`), or one instance on this agent (`agent_service`). Required."],
  datacenter: ["text", "The datacenter to watch. Default: the agent's datacenter."],
  token: ["text", "The ACL token used to read the data. Default: `acl.tokens.default`."],
  stale: ["flag", "Lets any server respond, even if its data is out of date. Default: false."],
  args: ["texts", "The command to run, with its arguments. It runs at startup and after each change, and receives the current data as JSON on standard input."],
  handler: ["text", "A shell command to run. Deprecated in favor of `args`."],
  handler_type: ["text", "With `script` (the default), the agent runs the command in `args`. With `http`, it sends the data to the URL in `http_handler_config`."],
  http_handler_config: ["block", "The request that the agent sends after each change. Required if `handler_type` is `http`, and not allowed otherwise."],
} as const satisfies BlockFields;

/** The fields that only some types have. */
// oxfmt-ignore
export const WATCH_PARAMETERS = {
  key: ["text", "The key to watch. Required for `key` watches."],
  prefix: ["text", "The key prefix to watch. Required for `keyprefix` watches."],
  service: ["text", "The service to watch. Required for `service` watches. For `checks` watches, limits the results to this service's checks."],
  service_id: ["text", "The ID of the local instance to watch. Required for `agent_service` watches."],
  tag: ["names", "For `service` watches, the tag or tags that an instance must have. Default: all instances."],
  passingonly: ["flag", "For `service` watches, includes only instances whose checks are all passing. Default: false."],
  state: ["text", "For `checks` watches, the status to watch: `passing`, `warning`, `critical` or `any` (the default). Can't be combined with `service`."],
  name: ["text", "For `event` watches, the event name to watch. Default: all events."],
  filter: ["text", "For `services`, `nodes`, `service` and `checks` watches, a filter expression that records must match."],
} as const satisfies BlockFields;

// oxfmt-ignore
export const HTTP_HANDLER_FIELDS = {
  path: ["text", "The full URL to send the JSON data to, including `http://` or `https://`. Required."],
  method: ["text", "The HTTP method to use. Default: `POST`."],
  timeout: ["duration", "How long the agent waits for a response. Default: `10s`."],
  header: ["block", "Additional request headers. Each name maps to a list of values."],
  tls_skip_verify: ["flag", "Skips verification of the receiving server's certificate. Default: false."],
} as const satisfies BlockFields;
