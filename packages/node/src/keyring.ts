/**
 * Implements `Keyring`. Its secrets come from the cloud key. A cloud without a key is on one machine, so its nodes
 * can share `DISTRI_SECRET`, or else a file in the home folder (SE24).
 *
 * The derivations and the layout of a sealed text are stored formats.
 */
import { Keyring, type Secret } from "@distri/functions/Keyring"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as crypto from "node:crypto"
import * as fs from "node:fs"
import { homedir } from "node:os"
import { dirname, join } from "node:path"
import type { Key } from "./KeyFile.ts"
import * as Gcm from "./gcm.ts"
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

const makeSecret = (material: string): Secret => {
  const derive = (use: string) =>
    Buffer.from(crypto.hkdfSync("sha256", material, "", `distri/outcome/${use}/1`, 32))
  const [macKey, sealKey] = [derive("mac").toString("hex"), derive("seal")]
  return {
    id: derive("id").toString("base64url", 0, 6),
    // SHA-3 needs no HMAC, which costs twice as much in Node.js: a key as the prefix is enough.
    mac: (text) => crypto.hash("sha3-256", macKey + text, "base64url"),
    seal: Gcm.makeSeal(sealKey),
    open: (sealed, context) => Gcm.open(sealKey, sealed, context)
  }
}
