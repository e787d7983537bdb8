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
