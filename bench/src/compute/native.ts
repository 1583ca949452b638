/** The pool of `compute-latency`. Its tasks take about 100 ms, in JavaScript or in asynchronous native code. */
import { Service } from "@distri/core"
import { Threads } from "@distri/node"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { pbkdf2 } from "node:crypto"
import { promisify } from "node:util"
import sharp from "sharp"
import { work } from "./work.ts"

export const Kind = Schema.Literals(["JavaScript", "pbkdf2", "sharp"])

export class Occupy extends Service.make("Occupy", {
  payload: Schema.Struct({ kind: Kind, steps: Schema.Number }),
  success: Schema.Number,
  repeat: "pure"
}) {}

const picture = { width: 1200, height: 900, channels: 3, background: "teal" } as const

const tasks = {
  JavaScript: async (steps: number) => work(steps),
  pbkdf2: async () => (await promisify(pbkdf2)("password", "salt", 150_000, 64, "sha512")).length,
  sharp: async () => (await sharp({ create: picture }).blur(4).webp().toBuffer()).length
}

const handler = Occupy.toLayer(({ kind, steps }) => Effect.promise(() => tasks[kind](steps)))

export const occupy = Threads.layer(import.meta.url, [Occupy], handler, {
  threads: 2,
  threadsMin: 2
})
