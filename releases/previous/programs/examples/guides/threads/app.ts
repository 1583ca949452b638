import { Batch, Client, Collection, db } from "distri"
import { App } from "distri/app"
import { Queue, read, transact } from "distri/cluster"
import { Console, Effect, Result, Schema, Stream } from "effect"
import { Compress } from "./api.ts"
import { compress } from "./compress.ts"

export class Articles extends Collection.make("articles", {
  document: Schema.Struct({
    _id: Schema.String,
    text: Schema.String,
    compressed: Schema.optionalKey(Schema.Uint8Array)
  }),
  open: true
}) {}

export class Archiving extends Queue.make("archiving", Schema.String) {}

const archive = Archiving.consume(
  function* (id) {
    const client = yield* Client
    const { text } = yield* read(db(Articles).getOrFail(id))
    const compressed = yield* client.call(Compress, text, { timeout: "5 minutes" })
    yield* transact(function* () {
      yield* db(Articles).update(id, { set: { compressed } })
    })
  },
  { concurrency: 4 }
)

export const app = App.make({
  name: "library",
  api: [Compress],
  collections: [Articles],
  handlers: [compress],
  workers: [archive]
})

export const compressEach = Effect.fn(function* (texts: Iterable<string>) {
  yield* Batch.stream(Compress, texts, { timeout: "2 minutes" }).pipe(
    Stream.runForEach(({ index, result }) =>
      Result.isSuccess(result)
        ? Console.log(`text ${index}: ${result.success.length} bytes`)
        : Console.error(`text ${index}: ${result.failure.message}`)
    )
  )
})
