/**
 * Reads live results as a client of 0.5.0 does. The service and `applyPatch` are copies of its wire
 * format. A node may always send a whole result instead of a patch.
 */
import { Client, Collection, db, Query, Service } from "distri"
import { App } from "distri/app"
import { TestCloud } from "distri/simulation"
import { Effect, Schema, Stream } from "effect"
import { RpcClient } from "effect/rpc"
import { has, patiently, reaches, run } from "./support.ts"

const Sync = Schema.Struct({ group: Schema.Natural, token: Schema.Natural })

const Subscribe = Schema.Struct({
  id: Schema.Natural,
  group: Schema.Natural,
  query: Schema.String.check(Schema.isMaxLength(256)),
  payload: Schema.String,
  user: Schema.optional(Schema.String),
  headers: Schema.optional(Schema.Record(Schema.String, Schema.String)),
  traceparent: Schema.optional(Schema.String)
})

const Outcome = Schema.Struct({
  kind: Schema.Literals(["success", "failure", "refused"]),
  json: Schema.String,
  ended: Schema.Boolean
})

class Live extends Service.make("distri/Live", {
  payload: Service.input(
    Schema.Struct({
      unsubscribe: Schema.Array(Schema.Natural),
      subscribe: Schema.Array(Subscribe),
      sync: Schema.Array(Sync)
    })
  ),
  success: Schema.Struct({
    version: Schema.Natural,
    updates: Schema.Array(Schema.Struct({ ids: Schema.Array(Schema.Natural), outcome: Outcome })),
    synced: Schema.Array(Sync),
    more: Schema.Boolean
  }),
  stream: true,
  repeat: "read"
}) {}

const isPatch = (text: string) => text.startsWith("~")

/** `~[inserted, offset, copied, …]literals`, with lengths in UTF-16 code units. */
const applyPatch = (previous: string, patch: string) => {
  let literalAt = patch.indexOf("]") + 1
  const numbers: Array<number> = JSON.parse(patch.slice(1, literalAt))
  let text = ""
  while (numbers.length > 0) {
    const [inserted, offset, copied] = numbers.splice(0, 3) as [number, number, number]
    text += patch.slice(literalAt, literalAt + inserted) + previous.slice(offset, offset + copied)
    literalAt += inserted
  }
  return text + patch.slice(literalAt)
}

class Pages extends Collection.make("pages", {
  document: Schema.Struct({ _id: Schema.String, lines: Schema.Array(Schema.String) }),
  open: true
}) {}

class Lines extends Query.make("Lines", {
  payload: Schema.String,
  success: Schema.Array(Schema.String)
}) {}

const app = App.make({
  api: [Lines],
  collections: [Pages],
  handlers: [
    Lines.toLayer((id) => Effect.map(Effect.orDie(db(Pages).getOrFail(id)), ({ lines }) => lines))
  ]
})

/** Returns the texts that arrive, in a list that grows. */
const subscribe = Effect.fnUntraced(function* (headers: Record<string, string>) {
  const texts: Array<string> = []
  const subscription = { id: 1, group: 1, query: "Lines", payload: '"home"' }
  const keepAlive = { subscribe: [], unsubscribe: [], sync: [] }
  const requests = Stream.concat(
    Stream.make({ ...keepAlive, subscribe: [subscription] }),
    Stream.map(Stream.tick("1 second"), () => keepAlive)
  )
  yield* (yield* Client).stream(Live, requests).pipe(
    Stream.runForEach(({ updates }) =>
      Effect.sync(() => texts.push(...updates.map(({ outcome }) => outcome.json)))
    ),
    RpcClient.withHeaders(headers),
    Effect.tapCause(Effect.logError),
    Effect.forkScoped
  )
  return texts
})

const latestOf = (texts: ReadonlyArray<string>) =>
  JSON.parse(texts.reduce((last, text) => (isPatch(text) ? applyPatch(last, text) : text), "null"))

const lines = Array.from({ length: 40 }, (_, at) => `line ${at} of the page: ü 🙂 ${at ** 3}`)
const edits = [
  lines,
  lines.with(20, "changed 🙃 ]~"),
  ["first", ...lines, "last"],
  [...lines.slice(30), ...lines.slice(0, 25)],
  []
]

const program = Effect.gen(function* () {
  const pages = yield* TestCloud.collection(Pages)
  yield* pages.add({ _id: "home", lines }, patiently)
  const whole = yield* subscribe({})
  const patched = yield* subscribe({ "distri-patches": "1" })
  for (const [index, edit] of edits.entries()) {
    if (index > 0) yield* pages.update("home", { set: { lines: edit } }, patiently)
    yield* reaches(
      Effect.sync(() => whole.length > index && patched.length > index),
      true
    )
    has([latestOf(whole), latestOf(patched)], [edit, edit])
  }
  has(whole.filter(isPatch), [])
  return patched.filter(isPatch).length
})

const count = await run(Effect.provide(Effect.scoped(program), TestCloud.layer(app)))
console.log(`ok live results: ${count} patches, and none for a caller that has not asked`)
