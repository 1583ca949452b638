/** A queue of mails with its workers, and a daily report that is sent through it. */
import { Collection, Database } from "distri"
import { Cron, DateTime, Effect, Layer, Schedule, Schema } from "effect"
import { ClusterCron } from "effect/cluster"
import { PersistedQueue } from "effect/persistence"
import { Ledger, SentMails } from "./shop.ts"

export const untilDone = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.orDie(Effect.retry(effect, Schedule.spaced("1 second")))

export const Mails = { name: "mails", schema: Schema.String }
const queue = PersistedQueue.make(Mails)

export const send = (id: string, text: string) =>
  untilDone(Effect.flatMap(queue, (mails) => mails.offer(text, { id })))

const worker = Effect.gen(function* () {
  const sent = Collection.over((yield* Database).documents, SentMails)
  const mails = yield* queue
  yield* mails
    .take((text, { id }) => sent.replace({ _id: id, text }, { upsert: true }))
    .pipe(Effect.catch(Effect.logWarning), Effect.forever, Effect.forkScoped)
})

const DailyReport = ClusterCron.make({
  name: "DailyReport",
  cron: Cron.parseUnsafe("0 6 * * *", "UTC"),
  execute: Effect.gen(function* () {
    const day = DateTime.formatIsoDate(yield* ClusterCron.CurrentScheduledTime)
    const ledger = Collection.over((yield* Database).documents, Ledger)
    const shipped = yield* untilDone(ledger.count({ step: "shipped" }))
    yield* send(`report-${day}`, `${shipped} orders shipped so far`)
  })
})

export const layer = Layer.merge(Layer.effectDiscard(worker), DailyReport)
