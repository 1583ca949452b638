/**
 * Implements `Keyring`. Its secrets come from the cloud key. A cloud without a key is on one machine, so its nodes
 * can share `DISTRI_SECRET`, or else a file in the home folder (SE24).
 *
 * The derivations and the layout of a sealed text are stored formats.
 */
import { Keyring, type Secret } from "@distri/core/functions/Keyring"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as crypto from "node:crypto"
import * as fs from "node:fs"
import { homedir } from "node:os"
import { dirname, join } from "node:path"
import type { Key } from "../KeyFile.ts"
import { Environment } from "./machine.ts"

/** Provides nothing unless `key` is the cloud key. While that is rotated, it has two signers. */
export const layerKey = (key: Key): Layer.Layer<never> =>
  key._tag === "Cloud"
    ? Layer.succeed(
        Keyring,
        lazy(() => Arr.map(key.signers, (signer) => signer.export({ format: "jwk" }).d!))
      )
    : Layer.empty

export const layerMachine: Layer.Layer<never> = Layer.effect(
  Keyring,
  Effect.gen(function* () {
    const { DISTRI_SECRET = "", HOME } = yield* Environment
    const fork = Effect.runForkWith(yield* Effect.context<never>())
    return lazy(() => {
      if (DISTRI_SECRET.trim().length >= lengthMin) return [DISTRI_SECRET.trim()]
      try {
        return [readOrCreate(join(HOME || homedir(), ".distri", "secret"))]
      } catch (error) {
        fork(
          Effect.logWarning(
            `only this process can replay the outcomes of its mutations (${(error as Error).message}); set DISTRI_SECRET or DISTRI_KEY`
          )
        )
        return [newSecret()]
      }
    })
  })
)

const lengthMin = 32
const newSecret = () => crypto.randomBytes(32).toString("hex")

const lazy = (read: () => Arr.NonEmptyReadonlyArray<string>): Keyring => {
  let secrets: ReturnType<Keyring> | undefined
  return () => (secrets ??= Arr.map(read(), makeSecret))
}

const readOrCreate = (file: string) => {
  if (!fs.existsSync(file)) {
    fs.mkdirSync(dirname(file), { recursive: true, mode: 0o700 })
    const draft = `${file}.${crypto.randomUUID()}`
    fs.writeFileSync(draft, newSecret(), { mode: 0o600, flush: true })
    try {
      // Of the nodes that do this at once, one wins, and none sees half a file.
      fs.linkSync(draft, file)
    } catch (error) {
      if (!fs.existsSync(file)) throw error
    } finally {
      fs.rmSync(draft)
    }
  }
  const text = fs.readFileSync(file, "utf8").trim()
  if (text.length < lengthMin) throw new Error(`${file} has fewer than ${lengthMin} characters`)
  return text
}

const [nonceBytes, tagBytes] = [12, 16]

/**
 * Counts up from a random start. One key seals every outcome of a cloud, and random nonces are safe for only 2^32.
 * The result is valid until the next call.
 */
const makeNonces = () => {
  const nonce = crypto.randomBytes(nonceBytes)
  return () => {
    nonce.writeUIntBE((nonce.readUIntBE(6, 6) + 1) % 2 ** 48, 6, 6)
    return nonce
  }
}

const makeSecret = (material: string): Secret => {
  const derive = (use: string) =>
    Buffer.from(crypto.hkdfSync("sha256", material, "", `distri/outcome/${use}/1`, 32))
  const macKey = derive("mac").toString("hex")
  // A cipher takes several times as long to start from bytes.
  const sealKey = crypto.createSecretKey(derive("seal"))
  const nextNonce = makeNonces()
  return {
    id: derive("id").toString("base64url", 0, 6),
    // SHA-3 needs no HMAC, which costs twice as much in Node.js: a key as the prefix is enough.
    mac: (text) => crypto.hash("sha3-256", macKey + text, "base64url"),
    seal: (text, context) => {
      const nonce = nextNonce()
      const cipher = crypto.createCipheriv("aes-256-gcm", sealKey, nonce)
      cipher.setAAD(Buffer.from(context))
      const parts = [nonce, cipher.update(text), cipher.final(), cipher.getAuthTag()]
      return Buffer.concat(parts).toString("base64url")
    },
    open: (sealed, context) => {
      const bytes = Buffer.from(sealed, "base64url")
      try {
        const nonce = bytes.subarray(0, nonceBytes)
        const cipher = crypto.createDecipheriv("aes-256-gcm", sealKey, nonce, {
          authTagLength: tagBytes
        })
        cipher.setAAD(Buffer.from(context)).setAuthTag(bytes.subarray(-tagBytes))
        const text = cipher.update(bytes.subarray(nonceBytes, -tagBytes))
        return Buffer.concat([text, cipher.final()]).toString()
      } catch {
        return undefined
      }
    }
  }
}
