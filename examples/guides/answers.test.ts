// @module-tag long
import { assert, it } from "@effect/vitest"
import { Client, ListJobs, SteerJobs } from "distri"
import { TestCloud } from "distri/simulation"
import { Effect, Latch, Option, Schedule, Stream } from "effect"
import { FetchHttpClient } from "effect/http"
import { Answer, Answers, app, Ask, Me, Stop } from "./answers.ts"

const aborted = Latch.makeUnsafe()
let refusals = 0
let breakOff: () => void

const start = (body: ReadableStreamDefaultController) => {
  body.enqueue(new TextEncoder().encode("It "))
  breakOff = () => body.error(new Error("the connection broke"))
}

const model: typeof fetch = async (url, init) => {
  const { prefix, question } = JSON.parse(await new Request(url, init).text())
  if (question === "invalid") return new Response("Yes.", { status: ++refusals === 1 ? 400 : 200 })
  if (question === "long") return new Response("x".repeat(100_000))
  if (prefix === "It ") return new Response("depends.")
  if (question === "endless") init!.signal!.addEventListener("abort", () => aborted.openUnsafe())
  return new Response(new ReadableStream({ start }))
}

it.live("an answer resumes, stops, fails, and ends at the quota", () =>
  Effect.gen(function* () {
    const client = yield* Client
    const until = (id: string, wanted: string) =>
      client.live(Answer, id).pipe(
        Stream.map(({ value }) => Option.getOrThrow(value)),
        Stream.filter(({ status, text }) => status === wanted || text === wanted),
        Stream.runHead,
        Effect.map((found) => Option.getOrThrow(found).text)
      )
    const broken = yield* client.call(Ask, "broken")
    yield* until(broken, "It ")
    breakOff()
    assert.equal(yield* until(broken, "done"), "It depends.")

    const endless = yield* client.call(Ask, "endless")
    yield* Effect.all([until(endless, "It "), client.call(Stop, endless), aborted.await])

    const [queue, invalid] = ["answering", yield* client.call(Ask, "invalid")]
    yield* until(invalid, "failed")
    yield* client.call(SteerJobs, { queue, id: invalid, action: "retry" })
    assert.equal(yield* until(invalid, "done"), "Yes.")

    const deleted = yield* client.call(Ask, "deleted")
    yield* until(deleted, "It ")
    yield* (yield* TestCloud.collection(Answers)).delete(deleted)
    breakOff()
    yield* Effect.repeat(client.call(ListJobs, { queue, state: "completed" }), {
      until: ({ jobs }) => jobs.some(({ id }) => id === deleted),
      schedule: Schedule.spaced(50)
    })

    yield* until(yield* client.call(Ask, "long"), "overQuota")
    assert.equal(yield* until(yield* client.call(Ask, "long"), "overQuota"), "")
  }).pipe(
    Me.as({ id: "ada" }),
    // The test is the operator too.
    Effect.provide(TestCloud.layer((options) => app.node({ ...options, database: () => true }))),
    Effect.provideService(FetchHttpClient.Fetch, model)
  )
)
