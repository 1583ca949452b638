/** Replies that a language model suggests. The job in `completion.ts` writes them. */
import { db } from "distri"
import { Effect } from "effect"
import * as Api from "./api.ts"
import { modelUrl, Prompts } from "./completion.ts"
import { Suggestions, Tickets } from "./model.ts"

/** Replaces an earlier suggestion for the ticket by an empty one, which the job fills. */
export const suggest = Api.Suggest.toLayer(function* ({ ticketId }) {
  yield* modelUrl.pipe(
    Effect.mapError(() => new Api.Refused({ message: "Set MODEL_URL on the nodes." }))
  )
  const { _id, orgId, body } = yield* db(Tickets).getOrFail(ticketId)
  yield* db(Suggestions).replace({ _id, orgId, text: "", done: false }, { upsert: true })
  // This stops a job that still writes the earlier one.
  yield* Prompts.offer({ _id, orgId, body }, { id: _id, ifExists: "replace" })
})

export const suggestion = Api.Suggestion.toLayer(({ ticketId }) =>
  db(Suggestions).getOrFail(ticketId)
)
