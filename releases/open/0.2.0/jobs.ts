/**
 * Jobs under two keys, a topic, and a cron job. Of the `busy` key, two jobs are done, one is claimed and half done,
 * and three are pending. Of the `blocked` key, the first is given up, and holds back the second.
 */
import { ListJobs, Mutation, SteerJobs, Topic } from "distri"
import { CronJob, Queue, transact } from "distri/cluster"
import { DateTime, Effect, Layer, Schedule, Schema } from "effect"
import { randomUUID } from "node:crypto"
import { same } from "../shared/assertions.ts"
import { call } from "../shared/cloud.ts"
import { trace, traceOf } from "../shared/traces.ts"
import { conditionOf, Lookalikes, lookalikes } from "./values.ts"

class Parcels extends Queue.make(
  "parcels",
  Schema.Struct({ key: Schema.String, name: Schema.String, values: Lookalikes }),
  { maxAttempts: 5, retrySchedule: Schedule.spaced("50 millis") }
) {}

const parcelId = (key: string, name: string) => `${key}: ${name}`

/** Offers a job for each name, in one commit. */
export class Send extends Mutation.make("Send", {
  payload: Schema.Struct({ key: Schema.String, names: Schema.Array(Schema.String) })
}) {}

const send = Send.toLayer(function* ({ key, names }) {
  for (const name of names) {
    yield* Parcels.offer(
      { key, name, values: lookalikes },
      { id: parcelId(key, name), ifExists: "keep", key }
    )
  }
})

const deliver = Parcels.consume(
  function* ({ key, name, values }) {
    function* pack() {
      const label = randomUUID()
      yield* trace(key, `${name} packed ${label}`)
      return label
    }
    const label = yield* transact("pack", pack, { success: Schema.String })
    // If their key did not hold them back, the later jobs would overtake this one here.
    if (name === "claimed") yield* Effect.sleep("300 millis")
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

const listen = News.consume("listener", function* ({ name, values }) {
  yield* trace("news", `${name}, ${conditionOf(values)}`)
})

const tick = CronJob.make("tick", "*/2 * * * * *", { zone: "Europe/Berlin" }, (at) =>
  transact(function* () {
    yield* trace("ticks", DateTime.formatIso(at))
  })
)

export const jobHandlers = Layer.mergeAll(send, announce)

export const workers = Layer.mergeAll(deliver, listen, tick)

export interface Stored {
  readonly busy: string
  readonly blocked: string
  /** The trace of `busy` at the kill. */
  readonly lines: ReadonlyArray<string>
}

const queue = "parcels"

const isGivenUp = (id: string) =>
  Effect.map(call(ListJobs, { queue, state: "failed" }), ({ jobs }) =>
    jobs.some((job) => job.id === id)
  )

/** Each job is packed and delivered with one label, before the next begins. Returns the trace. */
const ranInOrder = Effect.fnUntraced(function* (key: string, names: ReadonlyArray<string>) {
  const lines = yield* traceOf(key, 2 * names.length)
  const expected = names.flatMap((name, index) => {
    const label = lines[2 * index]!.split(" ").at(-1)
    return [`${name} packed ${label}`, `${name} delivered ${label}, intact`]
  })
  same(key, lines, expected)
  return lines
})

const busyRanInOrder = Effect.fnUntraced(function* ({ busy, lines }: Stored) {
  const names = ["one", "two", "claimed", "zebra", "mole", "ant", "new"]
  const all = yield* ranInOrder(busy, names)
  same(`what ${busy} had done`, all.slice(0, lines.length), lines)
})

/** A new job queues behind the old ones, and the id of one that is done is still taken. */
export const offerMore = ({ busy }: Stored) => call(Send, { key: busy, names: ["one", "new"] })

export const finish = Effect.fnUntraced(function* (stored: Stored) {
  yield* busyRanInOrder(stored)

  const { blocked } = stored
  const id = parcelId(blocked, "broken")
  same(`${id} is given up`, yield* isGivenUp(id), true)
  same(blocked, yield* traceOf(blocked), [])
  yield* call(SteerJobs, { queue, id, action: "retry" })
})

export const checkFinished = Effect.fnUntraced(function* (stored: Stored) {
  yield* busyRanInOrder(stored)
  yield* ranInOrder(stored.blocked, ["broken", "behind"])
})
