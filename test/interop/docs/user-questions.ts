/**
 * Questions in a new user's words, each with the pages that answer it. If a search misses one,
 * improve the ranking or the page, and leave the question as it is.
 */
const QUESTIONS: Readonly<Record<string, readonly string[]>> = {
  "how do I install it": ["deploy/installing"],
  "how do I register a service": ["services/register"],
  "look up a service with DNS": ["services/dns"],
  "add an HTTP health check": ["services/health-checks"],
  "why is my service marked critical": ["runbooks/bad-check", "operate/health"],
  "store a config value and read it back": ["kv/keys"],
  "how to do leader election": ["kv/sessions"],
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
  "get notified when a key changes": ["kv/keys", "services/watching"],
  "take a service out of rotation for maintenance": ["services/health-checks"],
  "I lost my admin token": ["runbooks/tokens"],
  "rotate the gossip encryption key": ["runbooks/gossip-key"],
  "renew expired certificates": ["runbooks/renew-certificates"],
  "set up a sidecar proxy": ["mesh/service-mesh", "mesh/envoy"],
  "send 10% of traffic to a new version": ["services/canary", "mesh/routing"],
  "fail over to another datacenter": ["services/prepared-queries", "mesh/routing"],
  "does it work on kubernetes": ["deploy/kubernetes"],
  "start on boot with systemd": ["deploy/installing"],
  "where are the logs": ["operate/troubleshooting", "operate/monitoring"],
  "restart my app when it crashes": ["services/deploy", "reference/run"],
  "generate nginx config from services": ["services/nginx"],
  "make sure only one copy of a cron job runs": ["kv/locks", "kv/sessions"],
  "log in with single sign-on": ["security/single-sign-on"],
  "what is different from Consul": [
    "migrate/differences",
    "get-started/comparison",
    "migrate/compatibility",
    "migrate/moving-from-consul",
  ],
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
