// `Jwt.fromProvider` at a gateway, against a mock of an identity provider on loopback.
import { Gateway } from "distri/gateway"
import * as Jwt from "distri/gateway/Jwt"
import { Effect, Layer } from "effect"
import * as assert from "node:assert/strict"
import { generateKeyPairSync, type KeyObject, sign, X509Certificate } from "node:crypto"
import { once } from "node:events"
import * as fs from "node:fs"
import * as https from "node:https"
import type { AddressInfo } from "node:net"
import * as path from "node:path"
import * as tls from "node:tls"
import { Api, app } from "../../2026-12-27/api/shop.ts"
import { freeAddresses, has, listen, run } from "../../2026-12-27/api/support.ts"

const newCurveKey = () => generateKeyPairSync("ec", { namedCurve: "P-256" })
const pairs = { RS256: generateKeyPairSync("rsa", { modulusLength: 2048 }), ES256: newCurveKey() }
const keys = Object.entries(pairs).map(([alg, { publicKey }]) => ({ ...publicKey.export({ format: "jwk" }), alg, kid: alg, use: "sig" }))

const pem = fs.readFileSync(path.join(import.meta.dirname, "provider.pem"), "utf8")
tls.setDefaultCACertificates([new X509Certificate(pem).toString()])
const provider = https.createServer({ cert: pem, key: pem }, ({ url }, response) => {
  if (url === "/jwks.json") response.setHeader("content-type", "application/json").end(JSON.stringify({ keys }))
  else response.writeHead(503).end()
})
await once(provider.listen(0, "127.0.0.1"), "listening")
const issuer = `https://127.0.0.1:${(provider.address() as AddressInfo).port}`

const now = Math.floor(Date.now() / 1000)
const part = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url")
const tokenOf = (claims: object, alg: keyof typeof pairs = "ES256", key: KeyObject = pairs[alg].privateKey) => {
  const signed = `${part({ alg, kid: alg, typ: "JWT" })}.${part({ sub: "ada", iss: issuer, aud: "shop", exp: now + 3600, ...claims })}`
  return `${signed}.${sign("sha256", Buffer.from(signed), { key, dsaEncoding: "ieee-p1363" }).toString("base64url")}`
}
const { authenticate } = Jwt.fromProvider({ jwks: `${issuer}/jwks.json`, issuer, audience: "shop" })
const failing = Jwt.fromProvider({ jwks: `${issuer}/down`, issuer, audience: "shop" })
const [gateway = "", cutOff = ""] = await freeAddresses(2)

const check = async () => {
  const token = tokenOf({ role: "staff" })
  has(await Effect.runPromise(authenticate({ token })), { id: "ada", role: "staff", token })
  const hello = (token: string, address = gateway) => fetch(`http://${address}/hello`, { headers: { authorization: `Bearer ${token}` } })
  for (const alg of ["RS256", "ES256"] as const) assert.equal(await (await hello(tokenOf({}, alg))).json(), "Hi, ada")
  const refused = {
    issuer: tokenOf({ iss: `${issuer}/other` }),
    audience: tokenOf({ aud: "other" }),
    expired: tokenOf({ exp: now - 3600 }),
    key: tokenOf({}, "ES256", newCurveKey().privateKey),
    unsigned: `${part({ alg: "none" })}.${token.split(".")[1]}.`
  }
  for (const [name, token] of Object.entries(refused)) has((await hello(token)).status, 401, `the status for "${name}"`)
  // The token may be good, so its holder is not told to log in again.
  has((await hello(token, cutOff)).status, 500, "the status without keys")
}
const Gateways = Layer.merge(Gateway.layer({ listen: gateway, services: Api, authenticate }), Gateway.layer({ listen: cutOff, services: Api, authenticate: failing.authenticate }))
await run(Effect.andThen(Layer.build(Layer.provide(Gateways, app({ listen }))), Effect.promise(check)))
provider.close().closeAllConnections()
console.log("ok provider: RS256, ES256, refused tokens, keys that cannot be fetched")
