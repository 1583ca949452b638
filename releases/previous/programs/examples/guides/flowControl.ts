import { Collection, db, DocumentNotFound, Mutation } from "distri"
import { App } from "distri/app"
import { Queue, RetryAfterError } from "distri/cluster"
import { Schema } from "effect"
import { FetchHttpClient, HttpBody, HttpClient } from "effect/http"

const Picture = Schema.Struct({ teamId: Schema.String, url: Schema.String })

export class Teams extends Collection.make("teams", {
  document: Schema.Struct({ _id: Schema.String, isSuspended: Schema.Boolean }),
  open: true
}) {}

class Retag extends Mutation.make("Retag", { payload: Picture }) {}
class Suspend extends Mutation.make("Suspend", {
  payload: Schema.String,
  error: DocumentNotFound
}) {}

class Taggings extends Queue.make("taggings", Picture, {
  group: (picture) => picture.teamId,
  limits: { running: 20, rate: { jobs: 5, per: "1 second" } },
  groupLimits: { rate: { jobs: 1000, per: "1 day" } }
}) {}

const tag = Taggings.consume(function* ({ url }) {
  const body = HttpBody.jsonUnsafe({ url })
  const { headers, status } = yield* HttpClient.post("https://tagger.example/tags", { body })
  if (status === 429) {
    const delay = Number(headers["retry-after"]) * 1000
    return yield* new RetryAfterError({ message: "too many requests", delay, holdBack: "queue" })
  }
})

const retag = Retag.toLayer(function* (picture) {
  yield* Taggings.offer(picture, { priority: 1 })
})

const suspend = Suspend.toLayer(function* (teamId) {
  yield* db(Teams).update(teamId, { set: { isSuspended: true } })
  yield* Taggings.pauseGroup(teamId)
})

export const app = App.make({
  name: "pictures",
  api: [],
  internal: [Retag, Suspend],
  collections: [Teams],
  handlers: [retag, suspend],
  workers: [tag],
  provide: [FetchHttpClient.layer]
})
