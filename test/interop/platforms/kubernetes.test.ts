/**
 * Runs the Helm chart on a real Kubernetes cluster, with the commands of docs/deploy/kubernetes.md
 * and of the other pages' sections for Kubernetes. Three installations share the cluster, and run
 * at the same time. The tests of one installation build on each other.
 *
 * @module-tag nightly
 * @module-tag root-namespaces
 * @module-tag cgroups
 * @module-tag container-runtime
 * @module-tag kubernetes
 * @module-tag etcd
 * @module-tag helm
 * @module-tag iptables
 * @module-tag apt-get
 * @module-tag curl
 * @module-tag dig
 * @module-tag jq
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { buildImageArchive, buildPreviousFiles } from "../packaging/release-files.ts";
import { BOX_ADDRESS, type Box } from "./box.ts";
import { IMAGE, NamespaceShell, startKubernetes } from "./kubernetes-cluster.ts";

const GUIDE = "docs/deploy/kubernetes.md";
const SERVERS = "docs/runbooks/servers.md";
const RESTORE = "docs/runbooks/restore.md";
const UPGRADE = "helm upgrade rollcall packaging/helm --reset-then-reuse-values --wait";
/** The node must have room for the requests of all installations. Their limits stay the same. */
const SMALL_REQUESTS =
  "--set servers.resources.requests.cpu=100m,servers.resources.requests.memory=128Mi";

/** `call PATH ARGUMENT…` sends a request to the Service `rollcall` from outside of the pods. */
const DEFINE_CALL = `
  service=$(kubectl get service rollcall -o jsonpath={.spec.clusterIP})
  token=$(kubectl get secret rollcall -o jsonpath={.data.management-token} | base64 -d)
  call() { curl -fsSk -m 10 -H "X-Consul-Token: $token" "https://$service:8501/v1/$1" "\${@:2}"; }`;
const LOOK_UP = `dig +short +tries=1 @$(kubectl get service rollcall-dns -o jsonpath={.spec.clusterIP})`;
const COUNT_VOTERS =
  "call operator/raft/configuration | jq '.Servers | map(select(.Voter)) | length'";

let box: Box;
beforeAll(async () => {
  box = await startKubernetes();
  await box.output(`ctr -n k8s.io images import ${await buildImageArchive()}`);
});
afterAll(() => box?.[Symbol.asyncDispose]());

type Step = (title: string, run: (shell: NamespaceShell) => Promise<void>) => void;

/**
 * Defines tests that run one after the other in a namespace, at the same time as those of other
 * namespaces.
 */
function describeInstallation(
  title: string,
  { namespace, tags = [] }: { readonly namespace: string; readonly tags?: string[] },
  defineSteps: (step: Step) => void,
): void {
  describe(title, { concurrent: true, tags }, () => {
    let shell: NamespaceShell;
    beforeAll(async () => {
      shell = await NamespaceShell.create(box, namespace);
    });
    defineSteps((name, run) =>
      test(name, { concurrent: false }, async ({ onTestFailed }) => {
        onTestFailed(async () => console.error(await shell.describePods()));
        await run(shell);
      }),
    );
  });
}

async function connect(shell: NamespaceShell): Promise<void> {
  await shell.follow(GUIDE, "Connect");
  await shell.output(DEFINE_CALL);
}

/**
 * Returns a command that fails unless a command prints the addresses of the pods of a role, in any
 * order.
 */
const printsPods = (command: string, role: "server" | "client"): string =>
  `diff <(${command} | sort) <(kubectl get pods -l app.kubernetes.io/component=${role} -o json | jq -r '.items[].status.podIP' | sort)`;
const DNS_HAS_SERVERS = printsPods(`${LOOK_UP} consul.service.consul`, "server");

/** Waits until three servers vote, and DNS has the addresses of their pods. */
async function waitForServers(shell: NamespaceShell): Promise<void> {
  await shell.waitFor(`${DNS_HAS_SERVERS}; ${COUNT_VOTERS}`, "3");
}

/**
 * Repeats a command during the steps, with a counter in `$n`. Returns the lines that it has
 * printed.
 */
async function repeatDuring(
  shell: NamespaceShell,
  command: string,
  steps: () => Promise<unknown>,
): Promise<readonly string[]> {
  const file = crypto.randomUUID();
  await shell.output(`(set +e; n=0; until [ -e ${file}.stop ]; do n=$((n + 1)); ${command}; sleep 1; done
    touch ${file}.stopped) >${file} 2>/dev/null &`);
  try {
    await steps();
  } finally {
    await shell.output(`touch ${file}.stop; until [ -e ${file}.stopped ]; do sleep 0.2; done`);
  }
  return (await shell.output(`cat ${file}`)).split("\n");
}

/**
 * Writes new keys during the steps, and expects all acknowledged ones afterward. Returns the number
 * of failed writes.
 */
async function writeDuring(shell: NamespaceShell, steps: () => Promise<unknown>): Promise<number> {
  const prefix = crypto.randomUUID();
  const write = `[ "$(call kv/${prefix}/$n -X PUT)" = true ] && echo ${prefix}/$n || echo failed`;
  const results = await repeatDuring(shell, write, steps);
  const acknowledged = results.filter((result) => result !== "failed");
  const stored = await shell.output(`call 'kv/${prefix}/?keys&consistent'`);
  expect(JSON.parse(stored)).toEqual(expect.arrayContaining(acknowledged));
  expect(acknowledged.length).toBeGreaterThan(results.length / 2);
  return results.length - acknowledged.length;
}

describeInstallation("the chart with the default values", { namespace: "default" }, (step) => {
  const FETCH_WEB = "kubectl exec app -- curl -fsS -m 5 http://web.service.consul:8080/hostname";

  step("starts from the imported image, and answers DNS as soon as Helm returns", async (shell) => {
    await shell.follow(GUIDE, "Helm chart");
    await shell.output(DNS_HAS_SERVERS);
    await connect(shell);
    expect(await shell.output(COUNT_VOTERS)).toBe("3");
  });

  step("requires TLS, a token and the gossip key", async (shell) => {
    await expect(shell.output("token= call kv/a -X PUT")).rejects.toThrow("error: 403");
    const plain = shell.output("in_server 'curl -sS http://$POD_IP:8500'");
    await expect(plain).rejects.toThrow("Failed to connect");
    expect(await shell.output("api agent/self | jq -r .Stats.serf_lan.encrypted")).toBe("true");
  });

  step("lets a pod find a service that another pod has registered", async (shell) => {
    await shell.startPod("app", ["sleep", "3600"]);
    await shell.startPod("web", ["httpd", "-f", "-p", "8080", "-h", "/etc"]);
    await shell.follow(GUIDE, "Find services by DNS");
    await shell.follow(GUIDE, "Client agents");
    await shell.output(`web=$(kubectl get pod web -o jsonpath={.status.podIP})
        secret=$(rollcall acl token create -service-identity=web -format=json | jq -r .SecretID)
        kubectl get secret rollcall -o 'jsonpath={.data.ca\\.crt}' | base64 -d >first-ca.crt
        kubectl exec -i web -- curl -fsS --cacert /dev/stdin -H "X-Consul-Token: $secret" -X PUT <first-ca.crt \\
          -d '{"Name": "web", "Address": "'$web'", "Check": {"TCP": "'$web':8080", "Interval": "2s"}}' \\
          https://rollcall-client:8501/v1/agent/service/register`);
    await shell.waitFor(FETCH_WEB, "web");
  });

  step("keeps the services of a node when its client pod is replaced", async (shell) => {
    await shell.output(`kubectl delete pod -l app.kubernetes.io/component=client
        kubectl rollout status daemonset/rollcall-client --timeout=2m`);
    const node = "call health/service/web?passing | jq -r '.[].Node.Address'";
    await shell.waitFor(printsPods(node, "client"), "");
    await shell.waitFor(FETCH_WEB, "web");
  });

  step(
    "gives each agent a token for its own node, and no secret of a server to a client",
    async (shell) => {
      const nodes =
        "call acl/tokens | jq -r '[.[].NodeIdentities[]?.NodeName] | unique | join(\" \")'";
      await shell.waitFor(nodes, "node-1 rollcall-server-0 rollcall-server-1 rollcall-server-2");
      const inClient = "kubectl exec daemonset/rollcall-client --";
      const secrets = await shell.output(`${inClient} sh -c 'env; ls /consul/tls'`);
      expect(secrets).toContain("client.key");
      expect(secrets).not.toContain("server.key");
      expect(secrets).not.toContain(await shell.output("echo $token"));
      const metrics = `${inClient} sh -c 'curl -sk -H "X-Consul-Token: $(cat /dev/shm/recovery-token)" \\
        https://127.0.0.1:8501/v1/agent/metrics?format=prometheus'`;
      expect(await shell.output(metrics)).toContain("consul_client_rpc ");
    },
  );

  step("rotates the certificates and the gossip key without a failed write", async (shell) => {
    const failed = await writeDuring(shell, async () => {
      await shell.follow(GUIDE, "Rotate the certificates");
      await shell.output(`old=$(rollcall keyring -list-primary | awk 'END { print $1 }') new=$(rollcall keygen)
          rollcall keyring -install="$new"; rollcall keyring -use="$new"`);
      await shell.follow("docs/runbooks/renew-certificates.md", "On Kubernetes");
      await shell.output(`rollcall keyring -remove="$old"`);
    });
    expect(failed).toBe(0);
    for (const host of ["rollcall", "rollcall-client.default.svc.cluster.local"]) {
      const ask = `kubectl exec -i app -- curl -fsS --cacert /dev/stdin https://${host}:8501/v1/status/leader`;
      expect(await shell.output(`${ask} <consul-agent-ca.pem`)).toContain(":8300");
      await expect(shell.output(`${ask} <first-ca.crt`)).rejects.toThrow("certificate problem");
    }
  });

  step("saves backups", async (shell) => {
    await shell.output("rollcall kv put app/color green");
    await shell.waitFor("api operator/backup | jq .Healthy", "true");
    await shell.follow(RESTORE, "Copy the chart's backups");
  });

  step("replaces a server, which is not ready before it votes", async (shell) => {
    await writeDuring(shell, async () => {
      await shell.follow(SERVERS, "Replace a server pod");
      const votes = `rollcall operator raft list-peers | awk '$1 ~ /server-2$/ { print $5 }'`;
      expect(await shell.output(votes)).toBe("true");
    });
    await waitForServers(shell);
  });

  step("leaves nothing behind after the steps to uninstall it", async (shell) => {
    await shell.follow(GUIDE, "Uninstall");
    const kinds = "all,pvc,secret,serviceaccount,networkpolicy,pdb";
    await shell.waitFor(`kubectl get ${kinds} -l app.kubernetes.io/name=rollcall -o name`, "");
    await shell.output("rm -r /var/lib/rollcall-client");
  });

  step("gets its tokens back after the restore of another installation's backup", async (shell) => {
    await shell.output("helm install rollcall packaging/helm --wait --set dns.clusterIP=$address");
    await connect(shell);
    await shell.follow(RESTORE, "Restore with the chart");
    await waitForServers(shell);
    expect(await shell.output("rollcall kv get app/color")).toBe("green");
    await shell.waitFor(
      "kubectl exec app -- nslookup -type=a consul.service.consul | grep -c ^Name:",
      "3",
    );
    // The restored auth method has the token of a service account that no longer exists.
    await shell.output(
      `${UPGRADE} --set clients.enabled=true,clients.dataHostPath=none,clients.config.node_meta.role=client`,
    );
    await shell.waitFor("call catalog/node/node-1 | jq -r .Node.Meta.role", "client");
    expect(await shell.output("call acl/binding-rules | jq length")).toBe("1");
  });
});

describeInstallation(
  "the chart of the previous release",
  { namespace: "upgrade", tags: ["previous-release"] },
  (step) => {
    step("upgrades without the loss of an acknowledged write", async (shell) => {
      const { sources, imageArchive } = await buildPreviousFiles();
      // The test builds that release without the web UI, to which the path of the probes would
      // redirect.
      await shell.output(`ctr -n k8s.io images import ${imageArchive}
      helm install rollcall ${sources}/packaging/helm --wait --wait-for-jobs ${SMALL_REQUESTS} \\
        --set image=rollcall:previous,clients.enabled=true,servers.config.node_meta.role=server \\
        --set servers.config.ui_config.enabled=false
      export IMAGE=${IMAGE}`);
      await connect(shell);
      const readSecret = "kubectl get secret rollcall -o jsonpath={.data}";
      const secret = await shell.output(readSecret);
      // The previous chart did not require this value.
      await shell.output('helm() { command helm "$@" --set clients.dataHostPath=none; }');
      await writeDuring(shell, () => shell.follow("docs/deploy/upgrading.md", "On Kubernetes"));
      await shell.output("unset -f helm");
      const images =
        "kubectl get pods -o json | jq -r '[.items[].spec.containers[].image] | unique[]'";
      await shell.waitFor(images, IMAGE);
      expect(await shell.output(readSecret)).toBe(secret);
      await waitForServers(shell);
      await shell.output("rollcall operator verify; rollcall kv put app/color green");
    });

    step("forms a cluster again after the loss of all pods", async (shell) => {
      await shell.output(`kubectl delete pods --all --grace-period=1
      kubectl rollout status statefulset/rollcall-server --timeout=5m`);
      await waitForServers(shell);
      await shell.waitFor(printsPods(`${LOOK_UP} node-1.node.consul`, "client"), "");
      await shell.waitFor("call catalog/nodes?node-meta=role:server | jq length", "3");
      expect(await shell.output("rollcall kv get app/color")).toBe("green");
    });

    step("recovers from the only remaining volume", async (shell) => {
      // Without a leader, a server passes its liveness probe, but is not ready.
      await shell.output(`kubectl delete pvc/data-rollcall-server-{1,2} pod/rollcall-server-{1,2}
        kubectl wait pod/rollcall-server-0 --for=condition=Ready=false --timeout=2m
        in_server 'curl -fsSk https://$POD_IP:8501/'`);
      await shell.follow("docs/runbooks/loss-of-quorum.md", "On Kubernetes");
      await waitForServers(shell);
      expect(await shell.output("rollcall kv get app/color")).toBe("green");
      await shell.follow(GUIDE, "Uninstall");
    });
  },
);

describeInstallation("the chart with one server", { namespace: "resize" }, (step) => {
  step("probes an external node that answers only ping", async (shell) => {
    await shell.output(`helm install rollcall packaging/helm --wait ${SMALL_REQUESTS} \\
        --set 'servers.replicas=1,servers.config.external_check_targets={${BOX_ADDRESS}}'`);
    await connect(shell);
    const NodeMeta = { "external-node": "true", "external-probe": "true" };
    const node = JSON.stringify({ Node: "db", Address: BOX_ADDRESS, NodeMeta });
    await shell.output(`iptables -I INPUT -p tcp --dport 7 -j DROP
        call catalog/register -X PUT -d '${node}'`);
    const status = "call health/node/db | jq -r '.[].Status'";
    await shell.waitFor(status, "passing");
    await shell.output("iptables -I INPUT -p icmp --icmp-type echo-request -j DROP");
    await shell.waitFor(status, "critical");
  });

  step(
    "grows and shrinks, and no server loses its vote while its pod is replaced",
    async (shell) => {
      const minQuorum = "call operator/autopilot/configuration | jq .MinQuorum";
      await writeDuring(shell, () => shell.follow(SERVERS, "Add a server pod"));
      expect(await shell.output(minQuorum)).toBe("4");
      await writeDuring(shell, async () => {
        const remove = (): Promise<void> => shell.follow(SERVERS, "Remove a server pod");
        const voters = await repeatDuring(shell, COUNT_VOTERS, remove);
        expect(new Set(voters)).toEqual(new Set(["4", "3"]));
      });
      expect(await shell.output(minQuorum)).toBe("3");
      await shell.follow(GUIDE, "Uninstall");
    },
  );
});
