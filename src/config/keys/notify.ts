/** The configuration keys of notifications, which Consul does not have. */
import { copied, derived, type KeyRow } from "./key-row.ts";

// oxfmt-ignore
export const NOTIFY_KEYS: readonly KeyRow[] = [
  derived("notify.receiver", "receivers", [],
    "The webhooks to which the servers [send a message when something fails](../operate/notifications.md). Each is a block with a name of your choice. Only for servers.",
    { reloads: ["notify.receivers"] }),
  copied("notify.token", "text", "", "notify.token",
    "The ACL token with which a server looks for problems. It needs [the policy of `rollcall status`](../operate/status.md#least-privilege-policy). Default: the agent's default token.",
    { reloads: true }),
  copied("notify.ui_url", "text", "", "notify.uiUrl",
    "The address at which your team opens the web UI, such as `https://rollcall.example/ui/`. Messages then link to the service and its runbook.",
    { reloads: true }),
  derived("notify.expect", "counts", undefined,
    "The least number of healthy instances, by the name of the service, such as `{ shop = 2 }`. Fewer instances are a critical problem.",
    { reloads: ["notify.expect"] }),
  copied("notify.heartbeat_url", "text", "", "notify.heartbeatUrl",
    "A URL that gets a GET request each minute while all receivers accept their messages, so that an outside monitor can notice when the requests stop.",
    { reloads: true }),
];
