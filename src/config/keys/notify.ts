/** The configuration keys of notifications, which Consul does not have. */
import { copied, derived, type KeyRow } from "./key-row.ts";

// oxfmt-ignore
export const NOTIFY_KEYS: readonly KeyRow[] = [
  derived("notify.receiver", "receivers", [],
    "Webhooks that the servers use to [send a message when something fails](../operate/notifications.md). Each is a block with a name of your choice. Applies only to servers.",
    { reloads: ["notify.receivers"] }),
  copied("notify.token", "text", "", "notify.token",
    "ACL token that servers use to check for problems. It needs [the `rollcall status` policy](../operate/status.md#least-privilege-policy). Default: the agent's default token.",
    { reloads: true }),
  copied("notify.ui_url", "text", "", "notify.uiUrl",
    "URL that your team uses to open the web UI, such as `https://rollcall.example/ui/`. If set, messages link to the service and its runbook.",
    { reloads: true }),
  derived("notify.expect", "counts", undefined,
    "Minimum number of healthy instances per service, such as `{ shop = 2 }`. Falling below the minimum is reported as critical.",
    { reloads: ["notify.expect"] }),
  copied("notify.heartbeat_url", "text", "", "notify.heartbeatUrl",
    "URL that receives a GET request every minute as long as all receivers are accepting messages, so an external monitor can alert you when the requests stop.",
    { reloads: true }),
];
