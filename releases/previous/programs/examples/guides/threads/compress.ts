import { Threads } from "distri/node"
import { Effect } from "effect"
import { brotliCompressSync } from "node:zlib"
import { Compress } from "./api.ts"

const handler = Compress.toLayer((text) => Effect.sync(() => brotliCompressSync(text)))

export const compress = Threads.layer(import.meta.url, [Compress], handler)
