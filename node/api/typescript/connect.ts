// Connects to a node of a client profile, and reads the reasons of its errors.
import { readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { ConnectError, type Interceptor, type Transport } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { parse } from "smol-toml";
import { ErrorInfoSchema } from "./generated/google/rpc/error_info_pb.js";

/** It has either `token`, or `certificate` and `key`. These and `ca` are paths that start at the profile's directory. */
type Profile = {
  endpoints: string[];
  ca: string;
  token?: string;
  certificate?: string;
  key?: string;
  server_name?: string;
};

/** After a failure, call this again with the next `attempt`: it makes a new connection, to the profile's next node. */
export function connect(file: string, attempt = 0): Transport {
  const profile = parse(readFileSync(file, "utf8")) as Profile;
  const read = (path?: string) => path && readFileSync(resolve(dirname(file), path), "utf8");
  const token = read(profile.token)?.trim();
  const authorize: Interceptor = (next) => (request) => {
    if (token) request.header.set("authorization", `Bearer ${token}`);
    return next(request);
  };
  return createGrpcTransport({
    baseUrl: `https://${profile.endpoints[attempt % profile.endpoints.length]}`,
    nodeOptions: { ca: read(profile.ca), cert: read(profile.certificate), key: read(profile.key), servername: profile.server_name },
    interceptors: [authorize],
    // Without pings, a stream would wait for a frozen node forever.
    pingIntervalMs: 2_000,
    pingTimeoutMs: 2_000,
  });
}

/** The name of the error's `ErrorReason`. An error without one comes from the network or a proxy. */
export function reasonOf(error: unknown): string | undefined {
  return ConnectError.from(error).findDetails(ErrorInfoSchema)[0]?.reason;
}
