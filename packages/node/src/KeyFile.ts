/**
 * Reads and makes the key files of a cloud.
 *
 * - The cloud key authenticates a node. It has one or two lines, each 32 random bytes in base64, as printed
 *   by `openssl rand -base64 32`. The first line signs and both are trusted, which allows key rotation while
 *   the cloud runs.
 * - A client key authenticates a named client. It contains the client's private key, its certificate, and the
 *   cloud's CA certificates, as PEM.
 *
 * **Gotchas**: errors must never quote a key file, or any string that might be a key.
 */
import { isClientName } from "@distri/rpc/transport/Proof"
import type * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as crypto from "node:crypto"
import * as fs from "node:fs/promises"
import * as path from "node:path"
import * as Certificate from "./certificate.ts"

/**
 * A key is missing or invalid. `source` names the variable, option or file, and `issue` describes the
 * problem.
 *
 * @category errors
 */
export class KeyFileDamaged extends Schema.TaggedError<KeyFileDamaged>()("KeyFileDamaged", {
  source: Schema.String,
  issue: Schema.String
}) {
  override get message() {
    return `${this.source} has no key: ${this.issue}. A cloud key is made by "openssl rand -base64 32 > cloud.key" and copied to all machines, a client key by "distri client NAME"`
  }
}

/**
 * The client name is invalid or reserved.
 *
 * @category errors
 */
export class ClientNameRefused extends Schema.TaggedError<ClientNameRefused>()(
  "ClientNameRefused",
  { name: Schema.String }
) {
  override get message() {
    return this.name === "cloud"
      ? "a client cannot be called cloud: that is the holder of the cloud key"
      : `"${this.name}" cannot be the name of a client; use 1 to 32 lower-case letters, digits, - and _, such as web`
  }
}

/** @category models */
export interface CloudKey {
  readonly _tag: "Cloud"
  /** The private key derived from each line of the key file. All are trusted, but only the first signs. */
  readonly signers: Arr.NonEmptyReadonlyArray<crypto.KeyObject>
}

/** @category models */
export interface ClientKey {
  readonly _tag: "Client"
  readonly name: string
  readonly privateKey: crypto.KeyObject
  /** The client's certificate, as PEM. */
  readonly certificate: string
  /** The CA certificates as PEM, one for each line of the cloud key. */
  readonly authorities: Arr.NonEmptyReadonlyArray<string>
}

/** @category models */
export type Key = CloudKey | ClientKey

/**
 * Reads a key from a file or a string. `source` says in errors where `pathOrContents` came from, such as
 * `DISTRI_KEY`. Logs a warning if the file is world-readable.
 *
 * @category constructors
 */
export const read = Effect.fnUntraced(function* (
  pathOrContents: string,
  source: string
): Effect.fn.Return<Key, KeyFileDamaged> {
  const text = pathOrContents.trim()
  const keyError = (issue: string) => new KeyFileDamaged({ source, issue })
  if (text === "") return yield* keyError("it is empty")
  const parsedInline = parse(text)
  if (Result.isSuccess(parsedInline)) return parsedInline.success
  // A multi-line string is not a path.
  if (text.includes("\n")) return yield* keyError(parsedInline.failure)

  const file = path.resolve(text)
  const [bytes, isPublic] = yield* Effect.tryPromise({
    try: () => Promise.all([fs.readFile(file), isWorldReadable(file)]),
    catch: (cause) => keyError(describeReadError((cause as NodeJS.ErrnoException).code))
  })
  if (isPublic)
    return yield* keyError(
      `every user of this machine can read the file ${file}; run "chmod o-r" on it, or give its contents instead of its path`
    )
  const parsed = Result.try({
    try: () => new TextDecoder("utf-8", { fatal: true }).decode(bytes),
    catch: () => "it is not text in UTF-8; save it as UTF-8"
  }).pipe(Result.flatMap(parse))
  return yield* Effect.mapError(
    Effect.fromResult(parsed),
    (issue) => new KeyFileDamaged({ source: `${source}, the file ${file},`, issue })
  )
})

/** Whether others may read the file, and enter each folder above it. Windows has no such permission bits. */
const isWorldReadable = async (file: string): Promise<boolean> => {
  if (process.platform === "win32") return false
  for (let at = await fs.realpath(file), bit = 0o004; ; at = path.dirname(at), bit = 0o001) {
    if (((await fs.stat(at)).mode & bit) === 0) return false
    if (at === path.dirname(at)) return true
  }
}

/** Omits the path, because it may really be a mistyped key. */
const describeReadError = (code: string | undefined): string => {
  switch (code) {
    case "EACCES":
    case "EPERM":
      return "this process may not read the file"
    case "EISDIR":
      return "it names a folder; name the file in it"
    default:
      return `it is neither a key nor the name of a file, as seen from ${process.cwd()}`
  }
}

/**
 * Returns the contents of a new client key file, signed by the first line of the cloud key.
 *
 * @category constructors
 */
export const makeClient = (name: string, key: CloudKey): Effect.Effect<string, ClientNameRefused> =>
  Effect.suspend(() => {
    if (!isClientName(name)) return Effect.fail(new ClientNameRefused({ name }))
    const { privateKey } = crypto.generateKeyPairSync("ed25519")
    const privatePem = privateKey.export({ type: "pkcs8", format: "pem" })
    return Effect.succeed(`${privatePem}${certify(name, privateKey, key)}`)
  })

/** Issues a client certificate for the client's key `subject`. Returns it and the CA certificates, as PEM. */
export const certify = (name: string, subject: crypto.KeyObject, { signers }: CloudKey): string => {
  const clientCertificate = Certificate.make({
    subject,
    signer: signers[0],
    uri: clientUriPrefix + name,
    isAuthority: false
  })
  return [clientCertificate, ...signers.map(authority)].join("")
}

/** Returns the cloud's CA certificate for one line of the cloud key. */
export const authority = (signer: crypto.KeyObject): string =>
  Certificate.make({ subject: signer, signer, uri: "distri:cloud", isAuthority: true })

const clientUriPrefix = "distri:client/"

/** Returns the client name in a certificate, or `undefined` if it is not a client certificate. */
export const clientNameIn = ({
  subjectAltName = ""
}: crypto.X509Certificate): string | undefined => {
  const prefix = `URI:${clientUriPrefix}`
  const name = subjectAltName.slice(prefix.length)
  return subjectAltName.startsWith(prefix) && isClientName(name) ? name : undefined
}

/** Fails with a description of the problem. */
const parse = (text: string): Result.Result<Key, string> =>
  text.includes("-----BEGIN") ? parseClientKey(text) : parseCloudKey(text)

/** Any whitespace separates the lines. */
const parseCloudKey = (text: string): Result.Result<CloudKey, string> => {
  const lines = text.split(/\s+/).filter((line) => line !== "")
  const invalidIndex = lines.findIndex((line) => !isValidSecret(line))
  if (invalidIndex !== -1) return Result.fail(`line ${invalidIndex + 1} is not 32 bytes in base64`)
  const [first, ...others] = lines.map(deriveSigningKey)
  if (first === undefined) return Result.fail("it is empty")
  return others.length > 1
    ? Result.fail(`it has ${lines.length} lines, and at most 2 are possible`)
    : Result.succeed({ _tag: "Cloud", signers: [first, ...others] })
}

/** Makes a round trip, because Node.js silently skips invalid base64 characters. Padding is optional. */
const isValidSecret = (line: string) => {
  const bytes = Buffer.from(line, "base64")
  return bytes.length === 32 && bytes.toString("base64").startsWith(line)
}

/** Every node must derive the same key from the secret, so the HKDF parameters must not change. */
const deriveSigningKey = (line: string): crypto.KeyObject => {
  const secret = Buffer.from(line, "base64")
  return Certificate.privateKey(
    Buffer.from(crypto.hkdfSync("sha256", secret, "", "distri/sign/1", 32))
  )
}

const parseClientKey = (text: string): Result.Result<ClientKey, string> => {
  // In an environment variable, line breaks may be missing or escaped as \n.
  const pemBlocks = Array.from(
    text.matchAll(/-----BEGIN ([A-Z ]+)-----([^-]*)-----END \1-----/g),
    ([, label = "", body = ""]) =>
      Certificate.pem(label, Buffer.from(body.replaceAll("\\n", ""), "base64"))
  )
  // All failures get one fixed message, so that no error can quote the key.
  return Result.mapError(
    Result.try(() => {
      const [privatePem = "", certificate = "", firstCaPem = "", ...otherCaPems] = pemBlocks
      const privateKey = crypto.createPrivateKey(privatePem)
      const clientCertificate = new crypto.X509Certificate(certificate)
      const name = clientNameIn(clientCertificate)
      const authorities = [firstCaPem, ...otherCaPems] as const
      const isSigned = authorities.some((caPem) =>
        clientCertificate.verify(new crypto.X509Certificate(caPem).publicKey)
      )
      if (name === undefined || !isSigned || !clientCertificate.checkPrivateKey(privateKey))
        throw new Error()
      return { _tag: "Client" as const, name, privateKey, certificate, authorities }
    }),
    () => "it begins like a client key, but is invalid or truncated"
  )
}
