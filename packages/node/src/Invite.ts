/**
 * Makes and reads invites: one line that lets one device join a cloud as a peer. This is a wire format.
 *
 * ```
 *   distri-invite-1.CLAIMS.CERTIFICATE.SIGNATURE       each in base64url; the signature covers all before it
 * ```
 *
 * CLAIMS is JSON with the peer's name, the expiry, the node addresses, and a random id under which the cloud
 * records the invite's use. CERTIFICATE is the cloud's CA certificate, so the device can authenticate a node
 * before it sends the invite there.
 *
 * **Gotchas**: until it is used, an invite is a secret. The first device that uses it becomes the peer that
 * it names.
 */
import { millisOf } from "@distri/rpc/base/millisOf"
import * as Options from "@distri/rpc/base/Options"
import * as Address from "@distri/rpc/transport/Address"
import { isClientName } from "@distri/rpc/transport/Proof"
import * as Clock from "effect/Clock"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as crypto from "node:crypto"
import * as Certificate from "./certificate.ts"
import * as KeyFile from "./KeyFile.ts"

const prefix = "distri-invite-1"

const Claims = Schema.fromJsonString(
  Schema.Struct({
    id: Schema.String,
    name: Schema.String.check(Schema.makeFilter(isClientName)),
    expiresMs: Schema.Finite,
    nodes: Schema.Array(Address.Address)
  })
)

/**
 * A parsed invite. `expiresMs` is a Unix time, and `authority` is the cloud's CA certificate, as PEM.
 *
 * @category models
 */
export type Invite = typeof Claims.Type & { readonly authority: string }

type MakeOptions = { readonly nodes: ReadonlyArray<string>; readonly validFor?: Duration.Input }

const checkOptions = Options.checker<MakeOptions>(
  "Invite.make",
  { nodes: Options.list, validFor: true },
  { synonyms: { seeds: "nodes", expires: "validFor", expiresIn: "validFor", ttl: "validFor" } }
)

/**
 * Makes an invite for the peer `name`. It needs no running cloud. `nodes`: where the device finds the cloud.
 * `validFor`: default 24 hours.
 *
 * @category constructors
 */
export const make = Effect.fnUntraced(function* (
  name: string,
  { signers: [signer] }: KeyFile.CloudKey,
  options: MakeOptions
) {
  checkOptions(options)
  const { nodes, validFor = "24 hours" } = options
  if (!isClientName(name)) return yield* new KeyFile.ClientNameRefused({ name })
  const claimsJson = Schema.encodeSync(Claims)({
    id: crypto.randomBytes(16).toString("hex"),
    name,
    // `validFor` may be infinite, which JSON cannot represent.
    expiresMs: Math.min(
      (yield* Clock.currentTimeMillis) + millisOf(validFor),
      Number.MAX_SAFE_INTEGER
    ),
    nodes: yield* Effect.fromResult(Address.list(nodes.join(",")))
  })
  const certificateDer = new crypto.X509Certificate(KeyFile.authority(signer)).raw
  const signedPart = [
    prefix,
    Buffer.from(claimsJson).toString("base64url"),
    certificateDer.toString("base64url")
  ].join(".")
  return `${signedPart}.${crypto.sign(null, Buffer.from(signedPart), signer).toString("base64url")}`
})

/** An Ed25519 signature has 86 characters in base64url, so the match ends there even if words follow. */
const pattern = new RegExp(`(${prefix}\\.([\\w-]+)\\.([\\w-]+))\\.([\\w-]{86})`)

/** Extracts the invite from `text`, even if an email has wrapped it, quoted it or put words around it. */
export const extract = (text: string): string | undefined =>
  pattern.exec(text.replaceAll(/[\s>]/g, ""))?.[0]

/**
 * Parses an invite. Returns `undefined` if it is malformed, or not signed by the certificate it contains.
 * Checks neither the expiry nor that the certificate is trusted.
 *
 * @category getters
 */
export const read = (line: string): Invite | undefined =>
  Result.getOrUndefined(
    Result.try(() => {
      const [, signedPart = "", claims = "", certificate = "", signature = ""] =
        pattern.exec(line) ?? []
      const { publicKey, raw } = new crypto.X509Certificate(decodeBase64Url(certificate))
      if (publicKey.asymmetricKeyType !== "ed25519") return undefined
      if (!crypto.verify(null, Buffer.from(signedPart), publicKey, decodeBase64Url(signature)))
        return undefined
      return {
        ...Schema.decodeSync(Claims)(decodeBase64Url(claims).toString()),
        authority: Certificate.pem("CERTIFICATE", raw)
      }
    })
  )

const decodeBase64Url = (part: string) => Buffer.from(part, "base64url")
