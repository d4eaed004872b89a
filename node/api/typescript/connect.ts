// Connects to a node of a client profile, and reads the reasons of its errors.
import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import { dirname, resolve } from "node:path";
import { connect as connectTls, type ConnectionOptions, type TLSSocket } from "node:tls";
import { ConnectError, type Interceptor, type Transport } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { parse } from "smol-toml";
import { ErrorInfoSchema } from "./generated/google/rpc/error_info_pb.js";

const HANDSHAKE_MAX_MS = 2_000;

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
  const tls = { ca: read(profile.ca), cert: read(profile.certificate), key: read(profile.key), servername: profile.server_name };
  return createGrpcTransport({
    baseUrl: `https://${profile.endpoints[attempt % profile.endpoints.length]}`,
    nodeOptions: { createConnection: (url) => openSocket(url, tls) },
    interceptors: [authorize],
    // Without pings, a stream would wait for a frozen node forever.
    pingIntervalMs: 2_000,
    pingTimeoutMs: 2_000,
  });
}

/** Limits the handshake: a frozen node still accepts connections, and pings only begin after it. */
function openSocket(url: URL, options: ConnectionOptions): TLSSocket {
  const host = url.hostname.replace(/^\[|\]$/g, "");
  const servername = options.servername ?? (isIP(host) ? undefined : host);
  const socket = connectTls({ ...options, host, port: Number(url.port || 443), servername, ALPNProtocols: ["h2"] });
  const timer = setTimeout(() => socket.destroy(new Error(`no TLS handshake with ${url.host} in time`)), HANDSHAKE_MAX_MS);
  return socket.once("secureConnect", () => clearTimeout(timer)).once("close", () => clearTimeout(timer));
}

/** The name of the error's `ErrorReason`. An error without one comes from the network or a proxy. */
export function reasonOf(error: unknown): string | undefined {
  return ConnectError.from(error).findDetails(ErrorInfoSchema)[0]?.reason;
}
