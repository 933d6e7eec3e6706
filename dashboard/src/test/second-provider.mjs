// An OpenID provider on loopback that signs one person in at once. It signs with EdDSA, also its user info, and has
// groups as Keycloak and Zitadel send them. It prints its issuer, and ends with its standard input.
import { generateKeyPairSync } from "node:crypto";
import { createServer } from "node:http";
import Provider from "oidc-provider";

const server = createServer();
await new Promise((listening) => server.listen(0, "127.0.0.1", listening));
const issuer = `http://127.0.0.1:${server.address().port}`;
const person = {
  email: "ada@example.com",
  email_verified: true,
  realm_access: { roles: ["ops", "staff"] },
  "urn:zitadel:iam:org:project:roles": { admins: { 1: "example.com" } },
};
const provider = new Provider(issuer, {
  jwks: { keys: [generateKeyPairSync("ed25519").privateKey.export({ format: "jwk" })] },
  clients: [
    {
      client_id: "skein",
      client_secret: "not a secret",
      redirect_uris: ["http://127.0.0.1:1/back"],
      id_token_signed_response_alg: "EdDSA",
      userinfo_signed_response_alg: "EdDSA",
    },
  ],
  features: { devInteractions: { enabled: false }, jwtUserinfo: { enabled: true } },
  claims: { email: Object.keys(person) },
  findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, ...person }) }),
});
const serve = provider.callback();
server.on("request", async (request, response) => {
  if (!request.url.startsWith("/interaction/")) return serve(request, response);
  const grant = new provider.Grant({ accountId: "7", clientId: "skein" });
  grant.addOIDCScope("openid email");
  const result = { login: { accountId: "7" }, consent: { grantId: await grant.save() } };
  await provider.interactionFinished(request, response, result);
});
process.stdout.write(`issuer ${issuer}\n`);
process.stdin.resume().on("end", () => process.exit());
