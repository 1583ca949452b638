/**
 * The baseline of the peer benchmark: the server answers each request with `resourceBytes` bytes, and the
 * client counts them. With `?work` in this module's URL, the client also stores, hashes and decrypts them,
 * as a Distri peer does. `listen` and `dial` use TLS if `DISTRI_KEY` is set.
 */
import * as crypto from "node:crypto"
import { rm, writeFile } from "node:fs/promises"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import * as Programs from "../programs.ts"
import { dial, listen } from "../tcp.ts"
import { resourceBytes } from "./peer.ts"

const storesAndDecrypts = new URL(import.meta.url).searchParams.has("work")

export const serve = () => {
  const resource = crypto.randomBytes(resourceBytes)
  return listen((socket) => socket.on("data", () => socket.write(resource)))
}

export const connect: Contender["connect"] = async (port) => {
  const socket = await dial(port)
  const file = `${Programs.makeTempFolder("peer", "disk")}/resource`
  const chunks: Array<Buffer> = []
  let remainingBytes = 0
  let onReceived: () => void
  socket.on("data", (chunk: Buffer) => {
    if (storesAndDecrypts) chunks.push(chunk)
    if ((remainingBytes -= chunk.length) === 0) onReceived()
  })
  return loopPromise(async () => {
    remainingBytes = resourceBytes
    socket.write("?")
    await new Promise<void>((resolve) => (onReceived = resolve))
    if (!storesAndDecrypts) return
    const ciphertext = Buffer.concat(chunks.splice(0))
    await writeFile(file, ciphertext)
    // Only the cost matters: the hash serves as the key, and the result is discarded.
    crypto
      .createDecipheriv(
        "aes-256-gcm",
        crypto.hash("sha256", ciphertext, "buffer"),
        Buffer.alloc(12)
      )
      .update(ciphertext)
    await rm(file)
  })
}
