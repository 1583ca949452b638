/** Runs the model on a worker thread, which downloads it at its first start. */
import { Vector } from "distri"
import { Threads } from "distri/node"
import { Effect, Layer } from "effect"
import { Embed } from "./api.ts"

// A variable, so that the types check without this large package.
const transformers = "@huggingface/transformers"

const handler = Layer.unwrap(
  Effect.promise(async () => {
    const { pipeline } = await import(transformers)
    const model = await pipeline("feature-extraction", "Xenova/all-MiniLM-L6-v2")
    return Embed.toLayer((text) =>
      Effect.promise(async () => Vector.from((await model(text, { pooling: "mean" })).data))
    )
  })
)

export const embed = Threads.layer(import.meta.url, [Embed], handler, { threads: 1 })
