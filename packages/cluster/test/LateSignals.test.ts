import { assert } from "@effect/vitest"
import { Effect, Exit, Layer, Schema } from "effect"
import { ClusterSchema } from "effect/cluster"
import { Activity, DurableDeferred, type WorkflowEngine } from "effect/workflow"
import { Client, SteerMessage } from "@distri/core"
import { inMutation, Isolation } from "@distri/rpc/calls/isolation"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { Queue } from "../src/index.ts"
import { eventually } from "./cloud.ts"
import {
  describeRun,
  failureOf,
  Flow,
  makeCloud,
  nap,
  step,
  storedCounts,
  summary,
  untilState,
  workflow,
  written
} from "./runners.ts"

const Paid = DurableDeferred.make("paid", { success: Schema.String })

const Waived = DurableDeferred.make("waived", { success: Schema.String })

const pay = (id: string, value: string, signal: typeof Paid = Paid) =>
  Effect.flatMap(
    DurableDeferred.tokenFromPayload(signal, { workflow: Flow, payload: { id } }),
    (token) => DurableDeferred.succeed(signal, { token, value })
  )

type Branch = Effect.Effect<string, never, any>
const race = (name: string, ...effects: [Branch, ...Array<Branch>]) =>
  DurableDeferred.raceAll({ name, success: Schema.String, error: Schema.Never, effects })
const paid = DurableDeferred.await(Paid)
const overdue = (name = "nap") => Effect.as(nap(5000, name), "overdue")
const settling = (wait: Branch, rest: Effect.Effect<unknown, never, any> = Effect.void) =>
  Flow.toLayer(({ id }) =>
    Effect.flatMap(wait, (status) => step("settle", `${id} ${status}`)).pipe(
      Effect.andThen(rest),
      Effect.asVoid
    )
  ) as Layer.Layer<never, never, WorkflowEngine.WorkflowEngine>
const start = (id: string) => Flow.execute({ id }, { discard: true })
const busy = (duration: number) => Activity.make({ name: "busy", execute: Effect.sleep(duration) })

const invoice = settling(race("wait", paid, overdue()))

simulated("[WF136] a signal to a run that has ended fails, unless it is a repeat", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(invoice)
    yield* run(Effect.andThen(pay("a", "card"), Flow.execute({ id: "a" })))
    yield* run(Flow.execute({ id: "b" }))
    yield* run(pay("a", "card"))
    assert.include(yield* failureOf(run(pay("a", "cash"))), "has got another value first")
    for (const _ of [1, 2]) assert.include(yield* failureOf(run(pay("b", "card"))), "has ended")
    assert.deepEqual(yield* run(written), ["a card", "b overdue"])
  })
)

long(simulated)("[WF136] of concurrent signals, only the one that wins succeeds", () =>
  Effect.gen(function* () {
    const { deploy, run, runners } = yield* makeCloud({ nodes: 3 })
    yield* deploy(invoice)
    yield* run(Flow.execute({ id: "a" }, { discard: true }))
    const exits = yield* Effect.forEach(
      runners,
      (runner, at) => Effect.exit(runner.run(pay("a", `${at}`))),
      { concurrency: 3 }
    )
    yield* run(untilState("a", "completed"))
    const winners = exits.flatMap((exit, at) => (Exit.isSuccess(exit) ? [`a ${at}`] : []))
    assert.deepEqual(yield* run(written), winners)
  })
)

simulated("[WF136] a late signal fails the transactional activity that sends it", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const Payer = workflow("Payer")
    const payer = Payer.toLayer(({ id }) =>
      Activity.make({ name: "pay", execute: pay(id, "card") }).annotate(
        ClusterSchema.WithTransaction,
        true
      )
    )
    yield* deploy(Layer.merge(invoice, payer))
    yield* run(Flow.execute({ id: "a" }))
    assert.include(yield* failureOf(run(Payer.execute({ id: "a" }))), "has ended")
  })
)

simulated("[WF136] a mutation is told to signal through a job, which works", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const Payments = Queue.make("payments", Schema.String)
    yield* deploy(
      Layer.merge(
        invoice,
        Payments.consume((id) => pay(id, "card"))
      )
    )
    const enclosed = Effect.provideService(pay("a", "card"), Isolation, inMutation)
    assert.include(yield* failureOf(run(enclosed)), "offer a job whose handler sends the signal")
    yield* run(Effect.andThen(Payments.offer("a"), Flow.execute({ id: "a" })))
    assert.deepEqual(yield* run(written), ["a card"])
  })
)

simulated.each([
  ["first", race("wait", paid, overdue())],
  ["last", race("wait", overdue(), paid)],
  ["nested", race("outer", race("wait", paid, Effect.never), overdue())]
] as const)(
  "[WF137] a signal that has lost its race fails while the run goes on (%s)",
  Effect.fnUntraced(function* ([, wait]) {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(settling(wait, nap(60_000, "rest")))
    yield* run(Effect.andThen(start("a"), Effect.sleep(6000)))
    for (const _ of [1, 2])
      assert.include(
        yield* failureOf(run(pay("a", "card"))),
        "has ended its race with another branch"
      )
    assert.deepEqual(yield* run(written), ["a overdue"])
    assert.notInclude(
      (yield* run(describeRun("a"))).steps.map(({ name }) => name),
      "paid"
    )
  })
)

simulated("[WF137] of two signals in a race, the second fails and the first may be repeated", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(settling(race("wait", paid, DurableDeferred.await(Waived)), busy(3000)))
    yield* run(Effect.andThen(start("a"), untilState("a", "suspended")))
    yield* run(Effect.andThen(pay("a", "card"), Effect.sleep(500)))
    yield* run(pay("a", "card"))
    assert.include(yield* failureOf(run(pay("a", "waived", Waived))), "has no effect")
    assert.deepEqual(yield* run(written), ["a card"])
  })
)

simulated.each([
  ["in the next race", Effect.andThen(busy(3000), race("again", paid, overdue("again")))],
  ["beside an activity", race("again", paid, Effect.as(busy(50_000), "overdue"))]
] as const)(
  "[WF137] a signal that has lost a race reaches a run that awaits it again %s",
  Effect.fnUntraced(function* ([, again]) {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(settling(Effect.andThen(race("wait", paid, overdue()), again)))
    yield* run(Effect.andThen(start("a"), Effect.delay(pay("a", "card"), 6000)))
    yield* run(Effect.delay(untilState("a", "completed"), 500))
    assert.deepEqual(yield* run(written), ["a card"])
  })
)

simulated("[WF137] a signal has not lost while another branch awaits it", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const both = Effect.all([paid, race("wait", paid, overdue())], { concurrency: 2 })
    yield* deploy(settling(Effect.map(both, String)))
    yield* run(Effect.andThen(start("a"), Effect.delay(pay("a", "card"), 6000)))
    yield* run(untilState("a", "completed"))
    assert.deepEqual(yield* run(written), ["a card,overdue"])
  })
)

simulated("[WF137] a signal that has succeeded wins against a sleep that ends in an outage", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const layer = settling(race("wait", overdue(), paid))
    yield* deploy(layer)
    yield* run(Effect.andThen(start("a"), untilState("a", "suspended")))
    yield* Effect.andThen(deploy(Layer.empty), run(pay("a", "card")))
    yield* Effect.andThen(Effect.delay(deploy(layer), 6000), run(untilState("a", "completed")))
    assert.deepEqual(yield* run(written), ["a card"])
  })
)

long(simulated)("[WF137] around the deadline, a signal succeeds exactly if it wins", () =>
  Effect.gen(function* () {
    const { deploy, run, runners } = yield* makeCloud({ nodes: 3 })
    yield* deploy(settling(race("wait", overdue(), paid), nap(2000, "rest")))
    const tryAt = Effect.fnUntraced(function* (at: number) {
      const id = `${100 + at}`
      yield* run(start(id))
      const sent = yield* Effect.exit(
        runners[at % 3]!.run(Effect.delay(pay(id, "card"), 4970 + at))
      )
      return `${id} ${Exit.isSuccess(sent) ? "card" : "overdue"}`
    })
    const times = Array.from({ length: 100 }, (_, at) => at)
    const expected = yield* Effect.forEach(times, tryAt, { concurrency: 100 })
    assert.deepEqual([expected[0], expected[99]], ["100 card", "199 overdue"])
    assert.deepEqual(yield* Effect.delay(run(written), 3000), expected)
  })
)

simulated("[WF50] [WF136] a signal may be repeated after its run has shrunk", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(invoice)
    yield* run(Effect.andThen(pay("a", "card"), Flow.execute({ id: "a" })))
    yield* deploy(invoice, { bytesMax: 1000 })
    const { steps } = yield* run(eventually(describeRun("a"), ({ isShrunk }) => isShrunk === true))
    yield* run(pay("a", "card"))
    assert.include(yield* failureOf(run(pay("a", "cash"))), "has got another value first")
    assert.deepEqual(
      steps.map(({ name }) => name),
      ["paid"]
    )
  })
)

simulated("[WF138] a signal without a run is listed until the run starts or it is deleted", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ options: { keepFinished: 1000 } })
    const steer = (id: string, action: "retry" | "delete") =>
      run(Client.use(({ call }) => call(SteerMessage, { id, action })))
    yield* deploy(invoice)
    for (const id of ["a", "b", "c", "d"]) yield* run(Effect.delay(pay(id, "card"), 10))
    const { held, heldCount } = yield* Effect.delay(run(summary), 3000)
    assert.equal(heldCount, 4)
    assert.deepInclude(held[0], {
      entityType: "Workflow/Flow",
      entityId: yield* Flow.executionId({ id: "a" }),
      tag: "paid",
      payload: '"card"',
      state: "waiting"
    })
    assert.include(held[0]!.cause, "waits for a run that does not exist")

    yield* run(Flow.execute({ id: "a" }))
    assert.deepEqual(yield* run(written), ["a card"])
    assert.equal((yield* Effect.flip(steer(held[1]!.id, "retry")))._tag, "ActionRefused")
    yield* steer(held[1]!.id, "delete")
    assert.deepEqual((yield* run(summary)).held, held.slice(2))
    yield* steer("Workflow/Flow", "delete")
    assert.equal((yield* Effect.flip(steer("Workflow/Flow", "delete")))._tag, "WorkNotFound")
    assert.deepEqual(yield* Effect.delay(run(storedCounts), 2000), [0, 0, 0])
  })
)

const waived = DurableDeferred.await(Waived)
const asking = Effect.andThen(step("ask", "~"), paid)
const others = Array.from({ length: 45 }, (_, at) =>
  DurableDeferred.await(DurableDeferred.make(`other ${at}`, { success: Schema.String }))
)
const settled = Effect.map(written, (all) => all.filter((text) => text !== "~"))
const unreceived = (id: string) =>
  Effect.map(describeRun(id), ({ steps }) =>
    steps.flatMap(({ name, state }) => (state === "waiting" ? name : []))
  )

long(
  simulated.each([
    ["a suspended run", race("wait", paid, waived)],
    ["an activity", race("wait", Effect.as(busy(9000), "overdue"), waived, paid)],
    ["a step first", race("wait", waived, asking)],
    ["nested races", race("outer", race("wait", paid, overdue()), waived)],
    ["a plain race", race("wait", Effect.race(paid, waived), overdue())]
  ] as const)
)(
  "[WF137] of two signals that race each other, only the winner succeeds (%s)",
  Effect.fnUntraced(function* ([, wait]) {
    const { deploy, run, runners } = yield* makeCloud({ nodes: 3 })
    yield* deploy(settling(wait, nap(60_000, "rest")))
    const tryAt = Effect.fnUntraced(function* (at: number) {
      const id = `${10 + at}`
      yield* run(Effect.andThen(start(id), Effect.sleep(1000)))
      const send = (value: string, signal: typeof Paid, node: number, delay: number) =>
        runners[node % 3]!.run(Effect.delay(pay(id, value, signal), delay)).pipe(
          Effect.as([`${id} ${value}`]),
          Effect.catchDefect(() => Effect.succeed([]))
        )
      const both = [send("card", Paid, at, 6), send("waived", Waived, at + 1, at)]
      return (yield* Effect.all(both, { concurrency: 2 })).flat()
    })
    const times = Array.from({ length: 12 }, (_, at) => at)
    const succeeded = yield* Effect.forEach(times, tryAt, { concurrency: 12 })
    assert.deepEqual(yield* Effect.delay(run(settled), 12_000), succeeded.flat())
  })
)

simulated("[WF137] in an outage, a signal fails once its rival has succeeded", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const layer = settling(race("wait", waived, asking))
    yield* deploy(layer)
    yield* run(Effect.andThen(start("a"), untilState("a", "suspended")))
    yield* Effect.andThen(deploy(Layer.empty), run(pay("a", "card")))
    assert.include(yield* failureOf(run(pay("a", "waived", Waived))), "another signal of its race")
    yield* Effect.andThen(deploy(layer), run(untilState("a", "completed")))
    assert.deepEqual(yield* run(settled), ["a card"])
  })
)

simulated("[WF137] signals of one branch are no rivals, and a branch that goes on can lose", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const Cancelled = DurableDeferred.make("cancelled", { success: Schema.String })
    const both = Effect.all([paid, waived], { concurrency: 2 })
    const shipping = Effect.andThen(both, Effect.as(busy(600_000), "shipped"))
    const layer = settling(race("wait", shipping, DurableDeferred.await(Cancelled)))
    yield* deploy(layer)
    yield* run(Effect.andThen(start("a"), untilState("a", "suspended")))
    yield* deploy(Layer.empty)
    yield* run(Effect.andThen(pay("a", "card"), pay("a", "waived", Waived)))
    yield* Effect.andThen(deploy(layer), run(pay("a", "cancelled", Cancelled)))
    yield* run(untilState("a", "completed"))
    assert.deepEqual(yield* run(written), ["a cancelled"])
    assert.deepEqual(yield* run(unreceived("a")), [])
  })
)

long(
  simulated.each([
    ["at once", paid],
    ["after a step", asking],
    ["among many", race("many", Effect.never, ...others, paid)]
  ] as const)
)(
  "[WF137] around the end of an activity, a signal succeeds exactly if it wins (%s)",
  Effect.fnUntraced(function* ([, branch]) {
    const { deploy, run, runners } = yield* makeCloud({ nodes: 3 })
    const working = Effect.as(busy(5000), "overdue")
    yield* deploy(settling(race("wait", working, branch), nap(2000, "rest")))
    const tryAt = Effect.fnUntraced(function* (at: number) {
      const id = `${100 + at}`
      yield* run(start(id))
      const late = Effect.delay(pay(id, "card"), 4980 + at)
      return `${id} ${(yield* Effect.isSuccess(Effect.sandbox(runners[at % 3]!.run(late)))) ? "card" : "overdue"}`
    })
    const times = Array.from({ length: 60 }, (_, at) => at)
    const expected = yield* Effect.forEach(times, tryAt, { concurrency: 60 })
    assert.deepEqual([expected[0], expected[59]], ["100 card", "159 overdue"])
    assert.deepEqual(yield* Effect.delay(run(settled), 5000), expected)
  })
)

simulated.each([
  ["paid", Waived, Paid],
  ["waived", Paid, Waived]
] as const)(
  "[WF137] signals that come before their race count in their order, and %s is listed",
  Effect.fnUntraced(function* ([name, first, second]) {
    const { deploy, run } = yield* makeCloud()
    const later = Effect.andThen(nap(9000, "rest"), DurableDeferred.await(second))
    const wait = Effect.andThen(nap(1000), race("wait", paid, waived))
    yield* deploy(
      settling(
        wait,
        Effect.flatMap(later, (it) => step("later", `a ${it}`))
      )
    )
    yield* run(Effect.all([start("a"), pay("a", "1", first), pay("a", "2", second)]))
    assert.deepEqual(yield* Effect.delay(run(written), 5000), ["a 1"])
    assert.deepEqual(yield* run(unreceived("a")), [name])
    yield* run(Effect.delay(untilState("a", "completed"), 6000))
    assert.deepEqual(yield* run(written), ["a 1", "a 2"])
    assert.deepEqual(yield* run(unreceived("a")), [])
  })
)

simulated.each([
  ["the timeout", "has ended its race", "a overdue", Effect.void],
  ["a rival", "has ended its race", "a waived", pay("a", "waived", Waived)],
  ["another value", "has got another value first", "a cash", pay("a", "cash")],
  ["its own rival", "another signal of its race", "a card", Effect.void]
] as const)(
  "[WF137] the commit of a transactional activity checks its signal against %s",
  Effect.fnUntraced(function* ([name, why, outcome, meanwhile]) {
    const { deploy, run } = yield* makeCloud()
    const Payer = workflow("Payer")
    const rest: Effect.Effect<void, never, WorkflowEngine.WorkflowEngine> =
      name === "its own rival" ? pay("a", "waived", Waived) : Effect.sleep(6000)
    const execute = Effect.andThen(pay("a", "card"), rest)
    const payer = Payer.toLayer(() =>
      Activity.make({ name: "pay", execute }).annotate(ClusterSchema.WithTransaction, true)
    )
    const wait = race("wait", paid, waived, overdue())
    yield* deploy(Layer.merge(settling(wait, nap(60_000, "rest")), payer))
    yield* run(Effect.andThen(start("a"), untilState("a", "suspended")))
    yield* Effect.forkChild(run(Effect.delay(meanwhile, 1000)))
    assert.include(yield* failureOf(run(Payer.execute({ id: "a" }))), why)
    assert.deepEqual(yield* Effect.delay(run(written), 6000), [outcome])
  })
)

simulated("[WF137] a transactional activity may signal a run that starts later", () =>
  Effect.gen(function* () {
    const { deploy, logs, run } = yield* makeCloud()
    const Payer = workflow("Payer")
    const execute = Effect.andThen(pay("a", "card"), pay("a", "waived", Waived))
    const payer = Payer.toLayer(() =>
      Activity.make({ name: "pay", execute }).annotate(ClusterSchema.WithTransaction, true)
    )
    yield* deploy(Layer.merge(invoice, payer))
    yield* run(Effect.andThen(Payer.execute({ id: "a" }), Flow.execute({ id: "a" })))
    assert.deepEqual([yield* run(written), yield* run(unreceived("a"))], [["a card"], ["waived"]])
    assert.deepEqual(logs, [])
  })
)
