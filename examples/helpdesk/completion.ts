/** A job writes a model's reply into a document as it arrives, so the reply is live, and survives a reload. */
import { db } from "distri"
import { Queue, transact } from "distri/cluster"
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
  function* ({ _id, orgId, body }, job) {
    // A step of one name runs once, so each save has its own. Once a newer job has the document, none matches.
    const save = (text: string, done: boolean) =>
      transact(`${job.attempts} ${text.length} ${done}`, function* () {
        yield* db(Suggestions)
          .updateOne({ _id, job: job.id }, { set: { text, done } })
          .pipe(asDeskOf(orgId))
      })

    const http = HttpClient.filterStatusOk(yield* HttpClient.HttpClient)
    const response = yield* http.post(yield* modelUrl, { body: HttpBody.text(body) })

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
  { concurrency: 8 }
)
