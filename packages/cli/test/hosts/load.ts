/**
 * A client under test: writes and calls until its stdin closes, then verifies all acknowledged writes. Its
 * last output line is the result, as JSON.
 */
import { Client, Collection, Service } from "@distri/core"
import { DistriNode } from "@distri/node"
import { Effect, Layer, Schema, Stream } from "effect"

export class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String, at: Schema.Number })
}) {}
export class Shout extends Service.make("Shout", {
  payload: Schema.String,
  success: Schema.String,
  repeat: "pure"
}) {}

const loops = 8
const pause = "5 millis"

export interface Outcome {
  readonly calls: number
  readonly written: number
  readonly failed: ReadonlyArray<string>
  readonly longestMs: number
  /** By the clock of the machine. */
  readonly lastAnswerMs: number
  /** Acknowledged, and not found. */
  readonly lost: ReadonlyArray<string>
}

const load = Effect.gen(function* () {
  const client = yield* Client
  const notes = client.collection(Notes)
  yield* notes.create
  const written: Array<string> = []
  const failed: Array<string> = []
  let calls = 0
  let longestMs = 0
  let lastAnswerMs = 0
  const timed = (call: Effect.Effect<unknown, { readonly message: string }>) =>
    Effect.suspend(() => {
      const startMs = performance.now()
      return Effect.match(call, {
        onSuccess: () => {
          calls += 1
          lastAnswerMs = Date.now()
          longestMs = Math.max(longestMs, performance.now() - startMs)
        },
        onFailure: ({ message }) => void failed.push(message)
      })
    })
  const one = (loop: number) =>
    Effect.gen(function* () {
      const _id = `${process.pid}-${loop}-${calls}`
      yield* timed(
        Effect.tap(notes.add({ _id, at: calls }), () => Effect.sync(() => written.push(_id)))
      )
      yield* timed(client.call(Shout, _id))
      yield* Effect.sleep(pause)
    }).pipe(Effect.forever)
  const ended = Effect.callback<void>((resume) => {
    process.stdin.once("end", () => resume(Effect.void)).resume()
  })
  process.stdout.write("ready\n")
  yield* Effect.raceFirst(
    Effect.forEach(Array.from({ length: loops }).keys(), one, {
      concurrency: loops,
      discard: true
    }),
    ended
  )
  const found = new Set<string>()
  // A client that was refused finds nothing.
  yield* Effect.ignore(
    Stream.runForEach(notes.stream({}), ({ document }) =>
      Effect.sync(() => found.add(document._id))
    )
  )
  const lost = written.filter((id) => !found.has(id))
  const outcome: Outcome = { calls, written: written.length, failed, longestMs, lastAnswerMs, lost }
  process.stdout.write(`${JSON.stringify(outcome)}\n`)
})

if (process.argv[1] === import.meta.filename)
  DistriNode.runMain(
    Effect.provide(
      load,
      Client.layer(DistriNode.clientSettings()).pipe(Layer.provide(DistriNode.layer))
    )
  )
