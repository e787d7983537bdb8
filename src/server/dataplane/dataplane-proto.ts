/** Generated from dataplane.proto. */
import type { GrpcMethod } from "../../grpc/index.ts";

export interface Empty {
}
export interface Features {
  readonly Features: readonly Feature[];
}
export interface Feature {
  readonly Name: number;
  readonly Supported: boolean;
}
export interface ProxyQuery {
  readonly NodeID: string;
  readonly NodeName: string;
  readonly ServiceID: string;
  readonly Partition: string;
  readonly Namespace: string;
}
export interface BootstrapParams {
  readonly Kind: number;
  readonly Service: string;
  readonly Namespace: string;
  readonly Partition: string;
  readonly Datacenter: string;
  readonly Config: Uint8Array;
  readonly NodeID: string;
  readonly NodeName: string;
  readonly AccessLogs: readonly string[];
}
export interface LoginRequest {
  readonly AuthMethod: string;
  readonly BearerToken: string;
  readonly Meta: Readonly<Record<string, string>>;
  readonly Namespace: string;
  readonly Partition: string;
  readonly Datacenter: string;
}
export interface LoginResponse {
  readonly Token: LoginToken | null;
}
export interface LoginToken {
  readonly AccessorID: string;
  readonly SecretID: string;
}
export interface LogoutRequest {
  readonly Token: string;
  readonly Datacenter: string;
}
export interface ServerQuery {
  readonly WAN: boolean;
}
export interface Servers {
  readonly Servers: readonly Server[];
}
export interface Server {
  readonly ID: string;
  readonly Address: string;
  readonly Version: string;
}
export interface Roots {
  readonly ActiveRootID: string;
  readonly TrustDomain: string;
  readonly Roots: readonly Root[];
}
export interface Root {
  readonly ID: string;
  readonly Name: string;
  readonly SerialNumber: number;
  readonly SigningKeyID: string;
  readonly RootCert: string;
  readonly IntermediateCerts: readonly string[];
  readonly Active: boolean;
  readonly RotatedOutAt: Timestamp | null;
}
export interface Timestamp {
  readonly Seconds: number;
}
export interface SignRequest {
  readonly CSR: string;
}
export interface SignResponse {
  readonly CertPEM: string;
}
export interface DnsMessage {
  readonly Message: Uint8Array;
  readonly Protocol: number;
}

const file = { nested: {
  Empty: {"fields":{}},
  Features: {"fields":{"Features":{"rule":"repeated","type":"Feature","id":1}}},
  Feature: {"fields":{"Name":{"type":"int32","id":1},"Supported":{"type":"bool","id":2}}},
  ProxyQuery: {"fields":{"NodeID":{"type":"string","id":1},"NodeName":{"type":"string","id":2},"ServiceID":{"type":"string","id":3},"Partition":{"type":"string","id":4},"Namespace":{"type":"string","id":5}}},
  BootstrapParams: {"fields":{"Kind":{"type":"int32","id":1},"Service":{"type":"string","id":2},"Namespace":{"type":"string","id":3},"Partition":{"type":"string","id":4},"Datacenter":{"type":"string","id":5},"Config":{"type":"bytes","id":6},"NodeID":{"type":"string","id":7},"NodeName":{"type":"string","id":8},"AccessLogs":{"rule":"repeated","type":"string","id":9}}},
  LoginRequest: {"fields":{"AuthMethod":{"type":"string","id":1},"BearerToken":{"type":"string","id":2},"Meta":{"keyType":"string","type":"string","id":3},"Namespace":{"type":"string","id":4},"Partition":{"type":"string","id":5},"Datacenter":{"type":"string","id":6}}},
  LoginResponse: {"fields":{"Token":{"type":"LoginToken","id":1}}},
  LoginToken: {"fields":{"AccessorID":{"type":"string","id":1},"SecretID":{"type":"string","id":2}}},
  LogoutRequest: {"fields":{"Token":{"type":"string","id":1},"Datacenter":{"type":"string","id":2}}},
  ServerQuery: {"fields":{"WAN":{"type":"bool","id":1}}},
  Servers: {"fields":{"Servers":{"rule":"repeated","type":"Server","id":1}}},
  Server: {"fields":{"ID":{"type":"string","id":1},"Address":{"type":"string","id":2},"Version":{"type":"string","id":3}}},
  Roots: {"fields":{"ActiveRootID":{"type":"string","id":1},"TrustDomain":{"type":"string","id":2},"Roots":{"rule":"repeated","type":"Root","id":3}}},
  Root: {"fields":{"ID":{"type":"string","id":1},"Name":{"type":"string","id":2},"SerialNumber":{"type":"uint64","id":3},"SigningKeyID":{"type":"string","id":4},"RootCert":{"type":"string","id":5},"IntermediateCerts":{"rule":"repeated","type":"string","id":6},"Active":{"type":"bool","id":7},"RotatedOutAt":{"type":"Timestamp","id":8}}},
  Timestamp: {"fields":{"Seconds":{"type":"int64","id":1}}},
  SignRequest: {"fields":{"CSR":{"type":"string","id":1}}},
  SignResponse: {"fields":{"CertPEM":{"type":"string","id":2}}},
  DnsMessage: {"fields":{"Message":{"type":"bytes","id":1},"Protocol":{"type":"int32","id":2}}},
} };

export const GET_SUPPORTED_DATAPLANE_FEATURES: GrpcMethod<Empty, Features> = {
  path: "/hashicorp.consul.dataplane.DataplaneService/GetSupportedDataplaneFeatures",
  request: { name: "Empty", file },
  response: { name: "Features", file },
};
export const GET_ENVOY_BOOTSTRAP_PARAMS: GrpcMethod<ProxyQuery, BootstrapParams> = {
  path: "/hashicorp.consul.dataplane.DataplaneService/GetEnvoyBootstrapParams",
  request: { name: "ProxyQuery", file },
  response: { name: "BootstrapParams", file },
};
export const LOGIN: GrpcMethod<LoginRequest, LoginResponse> = {
  path: "/hashicorp.consul.acl.ACLService/Login",
  request: { name: "LoginRequest", file },
  response: { name: "LoginResponse", file },
};
export const LOGOUT: GrpcMethod<LogoutRequest, Empty> = {
  path: "/hashicorp.consul.acl.ACLService/Logout",
  request: { name: "LogoutRequest", file },
  response: { name: "Empty", file },
};
export const WATCH_SERVERS: GrpcMethod<ServerQuery, Servers> = {
  path: "/hashicorp.consul.serverdiscovery.ServerDiscoveryService/WatchServers",
  request: { name: "ServerQuery", file },
  response: { name: "Servers", file },
};
export const WATCH_ROOTS: GrpcMethod<Empty, Roots> = {
  path: "/hashicorp.consul.connectca.ConnectCAService/WatchRoots",
  request: { name: "Empty", file },
  response: { name: "Roots", file },
};
export const SIGN: GrpcMethod<SignRequest, SignResponse> = {
  path: "/hashicorp.consul.connectca.ConnectCAService/Sign",
  request: { name: "SignRequest", file },
  response: { name: "SignResponse", file },
};
export const QUERY: GrpcMethod<DnsMessage, DnsMessage> = {
  path: "/hashicorp.consul.dns.DNSService/Query",
  request: { name: "DnsMessage", file },
  response: { name: "DnsMessage", file },
};
