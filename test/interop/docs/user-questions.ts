/**
 * Questions in a new user's words, each with the pages that answer it. If a search misses one,
 * improve the ranking or the page, and leave the question as it is.
 */
const QUESTIONS: Readonly<Record<string, readonly string[]>> = {
  "how do I install it": ["deploy/installing"],
  "how do I register a service": ["services/register"],
  "look up a service with DNS": ["services/dns"],
  "add an HTTP health check": ["services/health-checks"],
  "why is my service marked critical": ["runbooks/bad-check", "operate/status"],
  "store a config value and read it back": ["kv/keys"],
  "how to do leader election": ["kv/locks"],
  "connect two datacenters": ["datacenters/federation", "datacenters/peering"],
  "create a token for my app": ["security/tokens"],
  "permission denied error": ["security/tokens", "runbooks/tokens"],
  "turn on TLS between agents": ["security/encryption"],
  "block one service from calling another": ["mesh/service-mesh"],
  "open the web dashboard": ["operate/web-ui"],
  "migrate from Consul": ["migrate/moving-from-consul"],
  "back up and restore the cluster": ["operate/backups", "runbooks/restore"],
  "which ports do I need to open in the firewall": ["reference/ports-and-files"],
  "no cluster leader": ["runbooks/loss-of-quorum"],
  "upgrade without downtime": ["deploy/upgrading"],
  "roll back a bad config change": ["operate/history", "runbooks/rollouts", "runbooks/restore"],
  "prometheus metrics": ["operate/monitoring", "reference/metrics"],
  "run it in docker": ["deploy/image"],
  "how many servers do I need": ["deploy/sizing", "get-started/concepts"],
  "remove a dead node": ["runbooks/servers"],
  "agent won't join the cluster": ["operate/troubleshooting", "deploy/automatic-machines"],
  "get notified when a key changes": ["kv/keys", "services/http"],
  "take a service out of rotation for maintenance": ["services/health-checks"],
  "I lost my admin token": ["runbooks/tokens"],
  "rotate the gossip encryption key": ["runbooks/renew-certificates"],
  "renew expired certificates": ["runbooks/renew-certificates"],
  "set up a sidecar proxy": ["mesh/service-mesh", "mesh/envoy"],
  "send 10% of traffic to a new version": ["services/releases", "mesh/routing"],
  "fail over to another datacenter": ["services/prepared-queries", "mesh/routing"],
  "does it work on kubernetes": ["deploy/kubernetes"],
  "start on boot with systemd": ["deploy/installing"],
  "where are the logs": ["operate/troubleshooting", "operate/monitoring"],
  "restart my app when it crashes": ["services/deploy", "reference/run"],
  "generate nginx config from services": ["services/nginx"],
  "make sure only one copy of a cron job runs": ["kv/locks", "services/single-instance"],
  "log in with single sign-on": ["security/auth-methods"],
  "what is different from Consul": [
    "migrate/differences",
    "get-started/comparison",
    "migrate/moving-from-consul",
  ],
  "how do I install it on ubuntu": ["deploy/installing"],
  "can I keep my existing consul data when switching": ["migrate/moving-from-consul"],
  "my service shows critical but it is running": ["runbooks/bad-check"],
  "how to look up a service with dig": ["services/dns"],
  "lost the bootstrap token": ["runbooks/tokens"],
  "how do I back up and restore the cluster": ["operate/backups", "runbooks/restore"],
  "no cluster leader error": ["runbooks/loss-of-quorum"],
  "run it in docker compose": ["deploy/image"],
  "how to remove a dead node": ["runbooks/servers"],
  "block traffic between two services": ["mesh/service-mesh"],
  "send metrics to prometheus": ["operate/monitoring"],
  "pass settings to my app as environment variables": ["services/deploy"],
  "undo a bad config change": ["operate/history"],
  "log in to the web ui with single sign-on": ["security/auth-methods"],
  "how do I uninstall it": ["deploy/installing"],
  "change the default port 8500": ["reference/ports-and-files"],
  "unregister a service": ["services/register"],
  "dns lookup returns nothing": ["operate/troubleshooting"],
  "maximum size of a value": ["kv/keys"],
  "disk is filling up": ["runbooks/server-conditions"],
  "turn on debug logging": ["operate/troubleshooting"],
  "reload the config without restarting the agent": ["reference/ports-and-files"],
  "list all keys under a prefix": ["kv/keys"],
  "is it safe to store passwords in the kv store": ["kv/keys", "services/releases"],
  "give a teammate read-only access": ["security/acl-rules"],
  "monitor a database that has no agent": ["services/external-nodes"],
  "run a shell script as a health check": ["services/health-checks"],
  "web ui not reachable from another machine": ["operate/web-ui"],
  "multiple private IP addresses found": ["deploy/addresses"],
  "does it run on a raspberry pi": ["deploy/installing"],
  "shut down a server safely": ["runbooks/servers"],
  "export all keys to a file": ["kv/settings-in-git"],
  "see who deleted a key": ["operate/history"],
  "is it free for commercial use": ["get-started/comparison"],
  "deploy a new release of my code": ["services/releases"],
  "change the database password without downtime": ["services/releases"],
  "run a celery worker that has no port": ["services/deploy"],
  "run a scheduler on only one machine": ["services/single-instance"],
  "connect to the postgres primary": ["services/calling"],
  "reboot a machine for updates": ["services/deploy"],
};

/**
 * Returns a line for each question that the first three results don't answer.
 *
 * @param search returns the links of the first three results, such as `kv/keys.html#next`
 */
export async function findUnansweredQuestions(search: (question: string) => Promise<string[]>) {
  const misses: string[] = [];
  for (const [question, routes] of Object.entries(QUESTIONS)) {
    const links = await search(question);
    const isAnswered = links.some((link) => routes.includes(link.replace(/\.html.*/, "")));
    if (!isAnswered) misses.push(`${question}: ${links.join(" ")}`);
  }
  return misses;
}
