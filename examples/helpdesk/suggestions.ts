/** A model's reply is written into a document as it arrives, so it is live, and survives a reload. */
import { db } from "distri"
import { Queue, transact } from "distri/cluster"
import { Config, Effect, Layer, Schema, Stream } from "effect"
import { HttpBody, HttpClient } from "effect/http"
import { Refused, Suggest, Suggestion } from "./api.ts"
import { Suggestions, Tickets } from "./model.ts"
import { asDeskOf } from "./rules.ts"

const Prompt = Schema.Struct({ _id: Schema.String, orgId: Schema.String, body: Schema.String })
class Prompts extends Queue.make("prompts", Prompt) {}
const modelUrl = Config.String("MODEL_URL")

export const suggestions = Layer.mergeAll(
  Suggestion.toLayer(({ ticketId }) => db(Suggestions).getOrFail(ticketId)),
  Suggest.toLayer(function* ({ ticketId }) {
    yield* Effect.mapError(modelUrl, () => new Refused({ message: "Set MODEL_URL on the nodes." }))
    const { _id, orgId, body } = yield* db(Tickets).getOrFail(ticketId)
    const job = yield* Prompts.offer({ _id, orgId, body })
    yield* db(Suggestions).replace({ _id, orgId, job, text: "", done: false }, { upsert: true })
  })
)

export const completion = Prompts.consume(
  function* ({ _id, orgId, body }, { id: job, attempts }) {
    const save = (text: string, done: boolean) =>
      transact(`${attempts} ${text.length} ${done}`, function* () {
        yield* db(Suggestions)
          .updateOne({ _id, job }, { set: { text, done } })
          .pipe(asDeskOf(orgId))
      })
    const http = HttpClient.filterStatusOk(yield* HttpClient.HttpClient)
    const { stream } = yield* http.post(yield* modelUrl, { body: HttpBody.text(body) })
    const parts = Stream.groupedWithin(Stream.decodeText(stream), 100, "200 millis")
    let text = ""
    yield* Stream.runForEach(parts, (tokens) => save((text += tokens.join("")), false))
    yield* save(text, true)
  },
  { concurrency: 8 }
)
