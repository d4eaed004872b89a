// A real OpenID Connect provider. It starts like Keycloak: groups are in the ID token, and roles only in the access token.
// It can also act like Authelia, with an opaque access token, and with names and groups only at UserInfo.
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import Provider from "oidc-provider";
import { listen } from "./cluster.js";

/** With characters that a form has to encode. */
export const CLIENT_SECRET = "a secret+with/odd~signs=";

/** By what a person types to log in. @type {Record<string, {email: string, groups?: string[], roles?: string[]}>} */
const ACCOUNTS = {
  ida: { email: "Ida@city.example", groups: ["/lighting"] },
  bo: { email: "bo@city.example", roles: ["operators"] },
  guest: { email: "guest@city.example", groups: ["/visitors"] },
  namesake: { email: "ida@city.example", groups: ["/lighting"] },
};

export class IdentityProvider {
  server = createServer();
  /** Its host differs from the page's, so browsers treat it as another site. */
  issuer = "";
  /** The private key, as a JWK. */
  key = {};

  static async listen() {
    const provider = new IdentityProvider();
    provider.issuer = `http://localhost:${await listen(provider.server)}`;
    return provider;
  }

  /** Serves the page at `address`, with a new key and without earlier sessions. @param {string} address */
  start(address) {
    const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });
    this.key = { ...key, kid: randomUUID() };
    this.serve(address, "tokens");
  }

  /** Serves the page at `address` with the same key. @param {string} address @param {"tokens" | "userinfo"} claimsIn */
  serve(address, claimsIn) {
    const provider = new Provider(this.issuer, {
      clients: [{
        client_id: "kvarter",
        client_secret: CLIENT_SECRET,
        token_endpoint_auth_method: "client_secret_post",
        redirect_uris: [`${address}/login/callback`],
      }],
      jwks: { keys: [this.key] },
      cookies: { keys: [randomUUID()] },
      pkce: { required: () => true },
      claims: { email: ["email", "email_verified"], profile: ["groups"] },
      conformIdTokenClaims: claimsIn === "userinfo",
      ttl: { AccessToken: 300, IdToken: 300, Interaction: 600, Grant: 600, Session: 600 },
      findAccount: (_, id) => ({
        accountId: id,
        claims: () => ({ sub: id, email: ACCOUNTS[id].email, email_verified: true, groups: ACCOUNTS[id].groups }),
      }),
      extraTokenClaims: (_, token) => ({ realm_access: { roles: "accountId" in token ? ACCOUNTS[token.accountId].roles : [] } }),
      features: {
        devInteractions: { enabled: false },
        resourceIndicators: {
          enabled: claimsIn === "tokens",
          defaultResource: () => "urn:account",
          useGrantedResource: () => true,
          getResourceServerInfo: () => ({ scope: "", audience: "account", accessTokenFormat: "jwt" }),
        },
      },
    });
    const answer = provider.callback();
    this.server.removeAllListeners("request");
    this.server.on("request", (request, response) =>
      request.url?.startsWith("/interaction/") ? askForAccount(provider, request, response) : answer(request, response),
    );
  }
}

/**
 * @param {Provider} provider
 * @param {import("node:http").IncomingMessage} request
 * @param {import("node:http").ServerResponse} response
 */
async function askForAccount(provider, request, response) {
  if (request.method === "GET") {
    response.setHeader("content-type", "text/html");
    response.end("<form method=post><label>Account <input name=account></label><button>Sign in</button></form>");
    return;
  }
  const accountId = new URLSearchParams(await text(request)).get("account") ?? "";
  if (!ACCOUNTS[accountId]) {
    await provider.interactionFinished(request, response, { error: "access_denied", error_description: "unknown account" });
    return;
  }
  const grant = new provider.Grant({ accountId, clientId: "kvarter" });
  grant.addOIDCScope("openid profile email");
  await provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
}
