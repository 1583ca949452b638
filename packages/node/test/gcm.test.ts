/** Compares the encryption of outcomes with the GCM of Node.js. */
import { assert, it } from "@effect/vitest"
import * as crypto from "node:crypto"
import * as Gcm from "../src/gcm.ts"

const textOf = (length: number, at: number) =>
  Array.from({ length }, (_, index) => ["a", "ü", "\0", "😀", "z"][(index * at) % 5]).join("")

it("[SE21] a text of any length is sealed as AES-256-GCM does, each with its own nonce", () => {
  const lengths = [...Array.from({ length: 90 }, (_, length) => length), 1000, 70_000, 1]
  for (const key of [1, 2, 3].map((byte) => Buffer.alloc(32, byte))) {
    const seal = Gcm.makeSeal(key)
    const nonces = new Set<string>()
    const contexts = [0, 1, 15, 16, 17, 80].map((length) => textOf(length, length))
    for (const [at, length] of lengths.entries())
      for (const context of contexts) {
        const text = textOf(length, at)
        const sealed = seal(text, context)
        const nonce = Buffer.from(sealed.slice(0, 16), "base64url")
        const cipher = crypto.createCipheriv("aes-256-gcm", key, nonce).setAAD(Buffer.from(context))
        const parts = [nonce, cipher.update(text), cipher.final(), cipher.getAuthTag()]
        assert.equal(sealed, Buffer.concat(parts).toString("base64url"))
        nonces.add(nonce.toString("hex"))
      }
    assert.equal(nonces.size, lengths.length * contexts.length)
    assert.notEqual(Gcm.makeSeal(key)("", ""), Gcm.makeSeal(key)("", ""))
  }
})
