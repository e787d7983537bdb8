/**
 * The directory of `rollcall secure init`, which is the desired state of a cluster.
 *
 *     cluster.json    what the other files cannot say (cluster-record.ts)
 *     authority/      signs the certificates of servers; no agent gets it
 *     intermediate-ca-key.pem     signs those of clients and people
 *     operator/       the certificate and the token for commands
 *     users/NAME/     the same for one person
 *     server/         the files that all servers share, such as the key of the backups
 *     server-1/       the configuration, tokens and certificate of one server
 *     client/         the configuration that the clients of the primary datacenter share
 *     nodes/NAME/     the name, tokens and certificate of one of these clients
 *     auto-config/    the files of clients that join with a JWT (auto-config-files.ts)
 *     dc2-server-1/, dc2-client/, dc2-nodes/NAME/     the same for the datacenter dc2
 *
 * `filesOf` says where the operator's own files go. Read the directory with `readDirectory`, and
 * change it within `changeDirectory`.
 */
export * from "./agent-directory.ts";
export * from "./change-directory.ts";
export * from "./cluster-directory.ts";
export * from "./cluster-record.ts";
export * from "./derived-files.ts";
export * from "./files-of.ts";
export * from "./find-directory.ts";
export * from "./new-datacenter.ts";
export * from "./read-files.ts";
export * from "./ssh-destination.ts";
