import { asSystem, Collection, db, Mutation, Query, User } from "distri"
import { App } from "distri/app"
import { checkpoint, Queue, read, RetryAfterError, UnrecoverableError } from "distri/cluster"
import { Effect, Option, Schema, Stream } from "effect"
import { FetchHttpClient, HttpBody, HttpClient } from "effect/http"

export class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}

export class Answers extends Collection.make("answers", {
  document: Schema.Struct({
    _id: Schema.String,
    userId: Schema.String,
    question: Schema.String,
    text: Schema.String,
    status: Schema.Literals(["streaming", "done", "stopped", "overQuota", "failed"])
  })
}) {}

/** One document for each user. */
class Usage extends Collection.make("usage", {
  document: Schema.Struct({ _id: Schema.String, characters: Schema.Int })
}) {}

const mine = (me: { id: string }) => Effect.succeed({ userId: me.id })

const rules = [
  Answers.rules(Me, { read: mine, write: mine }),
  Usage.rules(Me, { read: (me) => Effect.succeed({ _id: me.id }) })
]

export class Ask extends Mutation.make("Ask", {
  user: Me,
  payload: Schema.String,
  success: Schema.String
}) {}

export class Stop extends Mutation.make("Stop", { user: Me, payload: Schema.String }) {}

export class Answer extends Query.make("Answer", {
  user: Me,
  payload: Schema.String,
  success: Schema.Option(Answers.document)
}) {}

class Answering extends Queue.make("answering", Schema.String, { maxAttempts: 4 }) {}

const ask = Ask.toLayer(function* (question) {
  const { id: userId } = yield* Me
  const id = yield* db(Answers).add({ userId, question, text: "", status: "streaming" })
  yield* Answering.offer(id, { id })
  return id
})

const answer = Answer.toLayer((id) => db(Answers).get(id))

const stop = Stop.toLayer(function* (id) {
  const streaming = { _id: id, status: "streaming" } as const
  const { matched } = yield* db(Answers).updateOne(streaming, { set: { status: "stopped" } })
  if (matched > 0) yield* Answering.withdraw(id)
})

const hasQuota = Effect.fn(function* (userId: string) {
  const usage = yield* db(Usage).get(userId)
  return Option.isNone(usage) || usage.value.characters < 100_000
})

/** Stores a part of the answer, and returns whether the user may have more. */
const append = Effect.fn(function* (id: string, part: string) {
  const { userId, text } = yield* db(Answers).getOrFail(id)
  yield* db(Answers).update(id, { set: { text: text + part } })
  yield* db(Usage).update(userId, { inc: { characters: part.length } }, { upsert: true })
  return yield* hasQuota(userId)
})

/** Streams the text that follows `prefix` in the model's answer. */
const complete = Effect.fn(function* (question: string, prefix: string) {
  const body = HttpBody.jsonUnsafe({ question, prefix })
  const response = yield* HttpClient.post("https://model.example/complete", { body })
  const { status, headers } = response
  const message = `the model answered ${status}`
  if (status === 429 || status >= 500)
    return yield* new RetryAfterError({ message, delay: Number(headers["retry-after"]) * 1000 })
  if (status >= 400) return yield* new UnrecoverableError({ message })
  return Stream.decodeText(response.stream)
})

const streamAnswer = Effect.fn(function* (id: string) {
  const { userId, question, text, status } = yield* checkpoint(function* () {
    // An operator may retry a job that has failed.
    yield* db(Answers).updateOne({ _id: id, status: "failed" }, { set: { status: "streaming" } })
    return yield* db(Answers).getOrFail(id)
  })
  if (status !== "streaming") return
  if (yield* read(hasQuota(userId))) {
    const tokens = yield* complete(question, text)
    yield* tokens.pipe(
      Stream.groupedWithin(100, "200 millis"),
      Stream.runForEachWhile((group) => checkpoint(append(id, group.join(""))))
    )
  }
  yield* checkpoint(function* () {
    const ending = (yield* hasQuota(userId)) ? "done" : "overQuota"
    yield* db(Answers).update(id, { set: { status: ending } })
  })
})

const attempt = (id: string) =>
  asSystem(streamAnswer(id)).pipe(
    // The answer has been deleted, so nothing is left to do.
    Effect.catchTag("DocumentNotFound", () => Effect.void),
    Effect.timeout("10 minutes")
  )

const worker = Answering.consume(attempt, {
  concurrency: 100,
  interruptible: true,
  onFailed: (_id) =>
    asSystem(db(Answers).updateOne({ _id, status: "streaming" }, { set: { status: "failed" } }))
})

export const app = App.make({
  name: "assistant",
  api: [Ask, Stop, Answer],
  collections: [Answers, Usage],
  handlers: [rules, ask, stop, answer],
  workers: [worker],
  provide: [FetchHttpClient.layer]
})
