import { Collection, db, DocumentNotFound, Mutation } from "distri"
import { App } from "distri/app"
import { InvalidSchedule, Queue } from "distri/cluster"
import { Effect, Exit, Layer, Request, RequestResolver, Schema } from "effect"

export class Teams extends Collection.make("teams", {
  document: Schema.Struct({ _id: Schema.String, cron: Schema.String }),
  open: true
}) {}

export class PlanReport extends Mutation.make("PlanReport", {
  payload: Schema.Struct({
    teamId: Schema.String,
    cron: Schema.String.annotate({ examples: ["0 6 * * *"] }),
    zone: Schema.String.annotate({ examples: ["Europe/Berlin"] })
  }),
  error: Schema.Union([InvalidSchedule, DocumentNotFound])
}) {}

class Reports extends Queue.make("reports", Schema.String, { group: (teamId) => teamId }) {}

const planReport = PlanReport.toLayer(function* ({ cron, teamId, zone }) {
  yield* db(Teams).update(teamId, { set: { cron } })
  const owner = { collection: Teams, id: teamId }
  yield* Reports.schedule(teamId, teamId, { cron, zone, owner })
})

const report = Reports.consume(function* (teamId, { occurrence }) {
  yield* Effect.log(`the report of ${teamId} for ${occurrence?.at.toISOString()}`)
})

export class Edit extends Mutation.make("Edit", { payload: Schema.Array(Schema.String) }) {}

class Indexings extends Queue.make("indexings", Schema.String) {}

const edit = Edit.toLayer(function* (pageIds) {
  for (const pageId of pageIds) {
    const debounce = { wait: "5 seconds", maxWait: "1 minute" } as const
    yield* Indexings.offer(pageId, { id: pageId, debounce })
  }
})

/** Stands for the bulk API of a search service. */
export const batches: Array<ReadonlyArray<string>> = []
const indexAll = (pageIds: ReadonlyArray<string>) => Effect.sync(() => batches.push(pageIds))

class Index extends Request.Class<{ readonly pageId: string }, void> {}

// Each node gets a resolver of its own, also in the simulator.
const index = Layer.suspend(() => {
  const resolver = RequestResolver.make<Index>(
    Effect.fn(function* (entries) {
      yield* indexAll(entries.map(({ request }) => request.pageId))
      for (const entry of entries) entry.completeUnsafe(Exit.void)
    })
  ).pipe(RequestResolver.setDelay("100 millis"), RequestResolver.batchN(50))
  return Indexings.consume((pageId) => Effect.request(new Index({ pageId }), resolver), {
    concurrency: 200
  })
})

export const app = App.make({
  name: "wiki",
  api: [PlanReport, Edit],
  collections: [Teams],
  handlers: [planReport, edit],
  workers: [report, index]
})
