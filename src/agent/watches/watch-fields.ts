/**
 * The fields of an entry of `watches`. The parser accepts the names in these tables, and the
 * reference shows the meanings.
 */
import type { BlockFields } from "../../config/index.ts";

/** The fields that every type of watch has. */
// oxfmt-ignore
export const WATCH_FIELDS = {
  type: ["text", "What is watched: one `key`, all keys with a prefix (`keyprefix`), the list of `services`, the list of `nodes`, the instances of a `service`, `checks`, user events (`event`), or one instance on this agent (`agent_service`). Required."],
  datacenter: ["text", "The datacenter whose data is watched. Default: the datacenter of the agent."],
  token: ["text", "The ACL token with which the agent reads the data. Default: `acl.tokens.default`."],
  stale: ["flag", "Lets any server answer, even with outdated data. Default: false."],
  args: ["texts", "The program to run, with its arguments. It runs at the start and after each change, and gets the current data as JSON on its standard input."],
  handler: ["text", "A command line that a shell runs, in place of `args`. It is deprecated."],
  handler_type: ["text", "With `script` (the default), the agent runs the program of `args`. With `http`, it sends the data to the URL in `http_handler_config`."],
  http_handler_config: ["block", "The request that the agent sends after each change. Required if `handler_type` is `http`, and not allowed otherwise."],
} as const satisfies BlockFields;

/** The fields that only some types have. */
// oxfmt-ignore
export const WATCH_PARAMETERS = {
  key: ["text", "The name of the key to watch. Required for the type `key`."],
  prefix: ["text", "The text with which the names of the watched keys start. Required for the type `keyprefix`."],
  service: ["text", "The name of the service to watch. Required for the type `service`. For the type `checks`, it selects the checks of this service."],
  service_id: ["text", "The ID of the instance on this agent to watch. Required for the type `agent_service`."],
  tag: ["names", "For the type `service`, the tag or tags that an instance must have. Default: all instances."],
  passingonly: ["flag", "For the type `service`, leaves out the instances that have a check that is not passing. Default: false."],
  state: ["text", "For the type `checks`, the status of the checks to watch: `passing`, `warning`, `critical` or `any` (the default). It cannot be combined with `service`."],
  name: ["text", "For the type `event`, the name of the events to watch. Default: all events."],
  filter: ["text", "For the types `services`, `nodes`, `service` and `checks`, a filter expression that the watched records must match."],
} as const satisfies BlockFields;

// oxfmt-ignore
export const HTTP_HANDLER_FIELDS = {
  path: ["text", "The whole URL, with `http://` or `https://`, to which the agent sends the data as JSON. Required."],
  method: ["text", "The HTTP method of the request. Default: `POST`."],
  timeout: ["duration", "The longest time that the agent waits for the response. Default: `10s`."],
  header: ["block", "Further headers of the request. Each name has a list of values."],
  tls_skip_verify: ["flag", "Makes the agent accept any certificate of the receiving server. Default: false."],
} as const satisfies BlockFields;
