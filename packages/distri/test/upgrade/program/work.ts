/**
 * Jobs and workflows. Each order offers a job and starts a run, whose steps count their commits in the order.
 *
 * Every other run also waits for the next check, so one release starts it and the other finishes it.
 */
import { ClusterDistri, Queue, transact } from "@distri/cluster"
import { Client, Collection, db, Mutation, Service } from "@distri/core"
import { Effect, Layer, Schedule, Schema } from "effect"
import { DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import { type Kind, mustBe } from "./load.ts"

class Orders extends Collection.make("orders", {
  document: Schema.Struct({
    _id: Schema.String,
    client: Schema.String,
    mailed: Schema.Int,
    reserved: Schema.Int,
    shipped: Schema.Int
  })
}) {}

const Order = Schema.Struct({ id: Schema.String, client: Schema.String, waits: Schema.Boolean })

class Place extends Mutation.make("Place", { payload: Order }) {}
class Approve extends Service.make("Approve", { payload: Order, repeat: "keyed" }) {}

class Mails extends Queue.make("mails", Schema.String) {}
const Fulfil = Workflow.make("Fulfil", { payload: Order, idempotencyKey: ({ id }) => id })
const Approval = DurableDeferred.make("approval")

const count = (id: string, field: "mailed" | "reserved" | "shipped") =>
  db(Orders)
    .update(id, { inc: { [field]: 1 } })
    .pipe(Effect.asVoid, Effect.orDie)

const place = Place.toLayer(function* (order) {
  const { client, id } = order
  yield* db(Orders).add({ _id: id, client, mailed: 0, reserved: 0, shipped: 0 })
  yield* Mails.offer(id, { delay: "1 second" })
  yield* ClusterDistri.start(Fulfil, order)
})

const approve = Approve.toLayer((payload) =>
  DurableDeferred.tokenFromPayload(Approval, { workflow: Fulfil, payload }).pipe(
    Effect.flatMap((token) => DurableDeferred.succeed(Approval, { token, value: undefined })),
    ClusterDistri.provide
  )
)

const mail = Mails.consume((id) => transact(() => count(id, "mailed")), { concurrency: 4 })

const fulfil = Fulfil.toLayer(
  Effect.fnUntraced(function* ({ id, waits }) {
    yield* transact("reserve", () => count(id, "reserved"))
    yield* DurableClock.sleep({ name: "pack", duration: "1 second", inMemoryThreshold: 0 })
    if (waits) yield* DurableDeferred.await(Approval)
    yield* transact("ship", () => count(id, "shipped"))
  })
)

/** What a node adds to its program. */
export const served = {
  services: [Place, Approve],
  collections: [Orders],
  handlers: Layer.merge(place, approve),
  workers: Layer.provide(Layer.merge(mail, fulfil), ClusterDistri.layer())
}

export const make = Effect.fnUntraced(function* (client: string, timeout: number) {
  const { call, collection } = yield* Client
  const waiting: Array<typeof Order.Type> = []
  let placed = 0
  const placeOne = Effect.fnUntraced(function* (number: number) {
    const order = { id: `${client}-${number}`, client, waits: number % 2 === 0 }
    yield* call(Place, order, { timeout })
    placed++
    if (order.waits) waiting.push(order)
  })

  const done = collection(Orders).count({ client, mailed: 1, reserved: 1, shipped: 1 }, { timeout })
  const allDone = Effect.gen(function* () {
    yield* Effect.forEach(waiting.splice(0), (order) => call(Approve, order, { timeout }), {
      concurrency: 8
    })
    yield* Effect.repeat(done, {
      while: (number) => number < placed,
      schedule: Schedule.spaced(100)
    }).pipe(Effect.timeoutOption(timeout))
    yield* mustBe("the number of orders whose steps have each run once", yield* done, placed)
  })

  const kinds: ReadonlyArray<Kind> = [{ kind: "job and workflow", everyMs: 400, call: placeOne }]
  return { checks: [{ kind: "check: jobs and workflows", call: allDone }], kinds }
})
