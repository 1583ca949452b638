// @module-tag long
import { Client, ListJobs } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect, Layer, Option, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, DurableDeferred, Workflow } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { checkpoint, Queue, read, transact } from "../src/index.ts"
import { eventually } from "./cloud.ts"
import { describeRun, failureOf, Flow, makeCloud, nap, summary } from "./runners.ts"

const NewInvoice = Schema.Struct({ cents: Schema.Int, discount: Schema.optionalKey(Schema.Int) })
const OldInvoice = Schema.Struct({ cents: Schema.Int }) as typeof NewInvoice
const invoice = { cents: 100, discount: 40 }

const causeOfRun = (id: string, name: string) =>
  Effect.map(describeRun(id, name), ({ cause }) => cause)
const waitingJobs = Client.use(({ call }) =>
  call(ListJobs, { queue: "invoices", state: "waiting" })
)

/** Each kind of work books an invoice a second after `send`. */
const releaseOf = (Invoice: typeof NewInvoice, totals: Array<number>) => {
  const book = ({ cents, discount = 0 }: typeof NewInvoice.Type) =>
    Effect.sync(() => void totals.push(cents - discount))
  const Invoices = Queue.make("invoices", Invoice, { maxAttempts: 1 })
  const Bill = Workflow.make("Bill", { payload: Invoice, idempotencyKey: () => "a" })
  const Till = Entity.make("Till", [Rpc.make("Book", { payload: Invoice })]).annotateRpcs(
    ClusterSchema.Persisted,
    true
  )
  const Paid = DurableDeferred.make("paid", { success: Invoice })
  const execute = Effect.succeed(invoice)
  const ofStep = (step: Effect.Effect<typeof NewInvoice.Type, never, any>) => ({
    layer: Flow.toLayer(() => Effect.flatMap(Effect.tap(step, nap(1000)), book)),
    send: Flow.execute({ id: "a" }, { discard: true }),
    cause: causeOfRun("a", "Flow")
  })
  return {
    job: {
      layer: Invoices.consume(book),
      send: Invoices.offer(invoice, { delay: 1000 }),
      cause: Effect.map(waitingJobs, ({ jobs }) => jobs[0]?.cause)
    },
    workflow: {
      layer: Bill.toLayer((payload) => Effect.andThen(nap(1000), book(payload))),
      send: Bill.execute(invoice, { discard: true }),
      cause: causeOfRun("a", "Bill")
    },
    message: {
      layer: Till.toLayer({ Book: ({ payload }) => Effect.delay(book(payload), 1000) }),
      send: Effect.flatMap(Till.client, (till) => till("a").Book(invoice, { discard: true })),
      cause: Effect.map(summary, ({ held }) => held[0]?.cause)
    },
    activity: ofStep(Activity.make({ name: "quote", success: Invoice, execute })),
    block: ofStep(transact("quote", () => execute, { success: Invoice })),
    signal: ofStep(Effect.andThen(DurableDeferred.into(execute, Paid), DurableDeferred.await(Paid)))
  } as Record<string, Work>
}

interface Work {
  readonly layer: Layer.Layer<never, never, any>
  readonly send: Effect.Effect<unknown, unknown, any>
  readonly cause: Effect.Effect<string | undefined, unknown, Client>
}

simulated.each(["job", "workflow", "message", "activity", "block", "signal"])(
  "[WF135] a %s with a field that the release does not declare waits for one that does",
  Effect.fnUntraced(function* (kind) {
    const { deploy, run } = yield* makeCloud()
    const totals: Array<number> = []
    const old = releaseOf(OldInvoice, totals)[kind]!
    const next = releaseOf(NewInvoice, totals)[kind]!
    yield* deploy(kind === "message" ? Layer.empty : next.layer)
    yield* Effect.andThen(run(next.send), Effect.sleep(200))
    yield* Effect.andThen(deploy(old.layer), Effect.sleep("5 seconds"))
    assert.deepEqual(totals, [])
    assert.match((yield* run(old.cause))!, /the field "discount" is unknown.*declare it again/)
    yield* deploy(next.layer)
    yield* eventually(
      Effect.sync(() => totals.length),
      (length) => length > 0
    )
    assert.deepEqual(totals, [60])
  })
)

const Empty = Schema.Struct({}) as unknown as typeof NewInvoice

simulated.each(["job", "workflow", "message"])(
  "[WF135] a %s waits on a release whose payload has no fields, which also sends none",
  Effect.fnUntraced(function* (kind) {
    const { deploy, run } = yield* makeCloud()
    const totals: Array<number> = []
    const [old, next] = [releaseOf(Empty, totals)[kind]!, releaseOf(NewInvoice, totals)[kind]!]
    yield* deploy(Layer.empty)
    yield* Effect.andThen(run(next.send), deploy(old.layer))
    yield* Effect.sleep("3 seconds")
    assert.deepEqual(totals, [])
    assert.include((yield* run(old.cause))!, `the field "cents" is unknown`)
    assert.include(yield* failureOf(run(old.send)), `the field "cents" is unknown`)
  })
)

simulated("[WF135] onFailed waits for a release that declares each field of its job", () =>
  Effect.gen(function* () {
    const { crash, deploy, run } = yield* makeCloud()
    const refunds: Array<number> = []
    const queueOf = (Invoice: typeof NewInvoice) =>
      Queue.make("invoices", Invoice, { maxAttempts: 1 })
    const consumerOf = (Invoice: typeof NewInvoice) =>
      queueOf(Invoice).consume(() => Effect.never, {
        onFailed: ({ cents, discount = 0 }) =>
          Effect.sync(() => void refunds.push(cents - discount))
      })
    yield* deploy(consumerOf(NewInvoice))
    yield* run(queueOf(NewInvoice).offer(invoice))
    yield* Effect.andThen(Effect.delay(crash, 200), deploy(consumerOf(OldInvoice)))
    yield* Effect.sleep("10 seconds")
    assert.deepEqual(refunds, [])
    assert.include((yield* run(waitingJobs)).jobs[0]!.cause!, `the field "discount" is unknown`)
    yield* Effect.andThen(deploy(consumerOf(NewInvoice)), Effect.sleep("3 seconds"))
    assert.deepEqual(refunds, [60])
  })
)

simulated("[WF135] a release neither groups nor returns a payload with an unknown field", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const queueOf = (Invoice: typeof NewInvoice) =>
      Queue.make("invoices", Invoice, { group: ({ discount = 0 }) => `${discount} off` })
    const [Old, Next] = [queueOf(OldInvoice), queueOf(NewInvoice)]
    const groups = Effect.map(
      Client.use(({ call }) => call(ListJobs, { queue: "invoices", state: "pending" })),
      ({ jobs }) => jobs.map(({ group }) => group)
    )
    yield* deploy(Layer.empty)
    yield* run(Queue.make("invoices", NewInvoice).offer(invoice, { delay: "1 day" }))
    const schedule = Effect.orDie(Next.schedule("daily", invoice, { every: "1 day" }))
    const Setup = Queue.make("setup", Schema.Void)
    yield* run(Setup.offer(undefined))
    yield* deploy(Setup.consume(() => Effect.asVoid(checkpoint(schedule))))
    yield* Effect.andThen(deploy(Old.consume(() => Effect.void)), Effect.sleep("2 seconds"))
    const { group, value } = Option.getOrThrow(yield* run(read(Old.getSchedule("daily"))))
    assert.deepEqual([group, value, yield* run(groups)], ["40 off", undefined, [undefined]])
    yield* Effect.andThen(deploy(Next.consume(() => Effect.void)), Effect.sleep("2 seconds"))
    assert.deepEqual(yield* run(groups), ["40 off"])
  })
)
