import { Threads } from "distri/node"
import { Effect, Layer } from "effect"
import { readFileSync } from "node:fs"
import { Spellcheck } from "./api.ts"

const handler = Layer.suspend(() => {
  const words = new Set(readFileSync("words.txt", "utf8").split("\n"))
  return Spellcheck.toLayer((text) =>
    Effect.sync(() => text.split(" ").filter((word) => !words.has(word)))
  )
})

export const spellcheck = Threads.layer(import.meta.url, [Spellcheck], handler, {
  threads: 2,
  memoryLimit: "1 GiB"
})
