/** Prepares a `PageShell` for the guides that use `ssh`, with namespace-machines.sh. */
import type { Block } from "./page-blocks.ts";
import { prepare } from "./secure-guide.ts";

/** Only shortens waits. */
const TIMING = `
retry_interval = "500ms"
retry_interval_wan = "500ms"
performance { raft_multiplier = 3 }
autopilot { server_stabilization_time = "1s" }
`;

export const installAndStart = (name: string, address: string): string =>
  `rollcall secure export ${name} | ssh ${address} 'rollcall secure install && systemctl enable --now rollcall'`;

/** After these blocks, each address of 10.0.0.0/8 is a machine, which its first login creates. */
export const CREATE_MACHINES: readonly Block[] = [
  { kind: "file", name: "timing.hcl", text: TIMING },
  ...[
    "ip link add switch type bridge && ip address add 10.255.0.1/8 dev switch && ip link set switch up",
    "mkdir ~/bin && mv timing.hcl ~ && PATH=~/bin:$PATH",
    "for name in ssh scp systemctl journalctl; do ln -s $PWD/test/interop/docs/namespace-machines.sh ~/bin/$name; done",
  ].map(prepare),
];

/** Adds the servers of `dc2` to a running cluster, as the guide says to do it without a push. */
export const ADD_DATACENTER: readonly Block[] = [
  "rollcall secure add-datacenter dc2 10.2.0.1 10.2.0.2 10.2.0.3",
  ...[1, 2, 3].map((n) => installAndStart(`dc2-server-${n}`, `10.2.0.${n}`)),
  "rollcall secure create-tokens",
  "rollcall status -datacenter=dc2 | grep '^Servers *ok *3 servers, tolerates 1'",
].map(prepare);

/** Matches a command that edits a file, or that has a secret as an argument. */
export const EDITING = /\b(sed|tee|vi)\b|>\s*[^\s/&]|>\s*\/(?!dev\/null)|-secret|-token=/;
