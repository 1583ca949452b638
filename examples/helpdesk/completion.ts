/** A job writes a model's reply into a document as it arrives, so the reply is live, and survives a reload. */
import { db } from "distri"
import { checkpoint, Queue, RetryAfterError, UnrecoverableError } from "distri/cluster"
import { Config, Schema, Stream } from "effect"
import { HttpBody, HttpClient } from "effect/http"
import { Suggestions } from "./model.ts"
import { asDeskOf } from "./rules.ts"

export const modelUrl = Config.String("MODEL_URL")

const Prompt = Schema.Struct({
  /** The id of the ticket. */
  _id: Schema.String,
  orgId: Schema.String,
  body: Schema.String
})

export class Prompts extends Queue.make("prompts", Prompt) {}

export const completion = Prompts.consume(
  function* ({ _id, orgId, body }) {
    // An operator may retry a job that has failed.
    const save = (text: string, done: boolean) =>
      checkpoint(
        db(Suggestions)
          .update(_id, { set: { text, done }, unset: ["failed"] })
          .pipe(asDeskOf(orgId))
      )

    const response = yield* HttpClient.post(yield* modelUrl, { body: HttpBody.text(body) })
    const { status, headers } = response
    const message = `the model answered ${status}`
    if (status === 429 || status >= 500)
      return yield* new RetryAfterError({ message, delay: Number(headers["retry-after"]) * 1000 })
    if (status >= 300) return yield* new UnrecoverableError({ message })

    let text = ""
    yield* response.stream.pipe(
      Stream.decodeText(),
      Stream.groupedWithin(100, "200 millis"),
      Stream.runForEach((tokens) => {
        text += tokens.join("")
        return save(text, false)
      })
    )
    yield* save(text, true)
  },
  {
    concurrency: 8,
    interruptible: true,
    onFailed: ({ _id, orgId }) =>
      db(Suggestions)
        .updateOne({ _id }, { set: { done: true, failed: true } })
        .pipe(asDeskOf(orgId))
  }
)
