/**
 * A queue whose jobs have keys, a topic, and a cron job. While `isMaking`, the job `broken` fails,
 * and the handlers of the job `claimed` and the event `stuck` never end.
 */
import { Mutation, Topic } from "distri"
import { CronJob, Queue, transact } from "distri/cluster"
import { DateTime, Effect, Layer, Schedule, Schema } from "effect"
import { randomUUID } from "node:crypto"
import { trace } from "./traces.ts"
import { centuries, conditionOf, Lookalikes, lookalikes } from "./values.ts"

export class Parcels extends Queue.make(
  "parcels",
  Schema.Struct({ key: Schema.String, name: Schema.String, values: Lookalikes }),
  { maxAttempts: 5, retrySchedule: Schedule.spaced("50 millis") }
) {}

export const parcelId = (key: string, name: string) => `${key}: ${name}`

/** Offers a job for each name, in one commit. */
export class Send extends Mutation.make("Send", {
  payload: Schema.Struct({ key: Schema.String, names: Schema.Array(Schema.String) })
}) {}

const send = Send.toLayer(function* ({ key, names }) {
  for (const name of names) {
    yield* Parcels.offer({ key, name, values: lookalikes }, { id: parcelId(key, name), key })
  }
})

const deliver = (isMaking: boolean) =>
  Parcels.consume(
    function* ({ key, name, values }) {
      if (isMaking && name === "broken") return yield* Effect.fail("not yet")
      function* pack() {
        const label = randomUUID()
        yield* trace(key, `${name} packed ${label}`)
        return label
      }
      const label = yield* transact("pack", pack, { success: Schema.String })
      // If their key did not hold them back, the later jobs would overtake this one here.
      if (name === "claimed") yield* isMaking ? Effect.never : Effect.sleep("300 millis")
      yield* transact(function* () {
        yield* trace(key, `${name} delivered ${label}, ${conditionOf(values)}`)
      })
    },
    { concurrency: 8 }
  )

class News extends Topic.make("News", Schema.Struct({ name: Schema.String, values: Lookalikes })) {}

export class Announce extends Mutation.make("Announce", { payload: Schema.String }) {}

const announce = Announce.toLayer(function* (name) {
  yield* News.publish({ name, values: lookalikes })
})

const listen = (isMaking: boolean) =>
  News.consume("listener", function* ({ name, values }) {
    if (isMaking && name === "stuck") return yield* Effect.never
    yield* trace("news", `${name}, ${conditionOf(values)}`)
  })

const tick = CronJob.make(
  "tick",
  "*/2 * * * * *",
  { zone: "Europe/Berlin", skipIfOlderThan: centuries },
  (at) =>
    transact(function* () {
      yield* trace("ticks", DateTime.formatIso(at))
    })
)

export const jobHandlers = Layer.mergeAll(send, announce)

export const workers = (isMaking: boolean) =>
  Layer.mergeAll(deliver(isMaking), listen(isMaking), tick)
