/** A cache that all processes share. */
import { Client, Collection } from "distri"
import { Effect, Option, Schema } from "effect"
import * as assert from "node:assert/strict"

class Pages extends Collection.make("pages", {
  document: Schema.Struct({ _id: Schema.String, html: Schema.String, until: Schema.Date }),
  expires: "until",
  bytesMax: 64 * 1024 * 1024
}) {}

export const cache = Effect.gen(function* () {
  const pages = (yield* Client).collection(Pages)
  yield* pages.create

  const cached = Effect.fnUntraced(function* (path: string, render: Effect.Effect<string>) {
    const hit = yield* pages.get(path, { consistency: "session" })
    if (Option.isSome(hit)) return hit.value.document.html
    const html = yield* render
    yield* pages
      .update(path, { set: { html }, currentDate: { until: "10 minutes" } }, { upsert: true })
      .pipe(Effect.catchTag("CollectionFull", () => Effect.void))
    return html
  })

  assert.equal(yield* cached("/", Effect.succeed("first")), "first")
  assert.equal(yield* cached("/", Effect.succeed("second")), "first")
})
