import { Client, Database, TakeBackup } from "@distri/core"
import { Disk } from "../../core/src/log/storage/Disk.ts"
import { replaceFile } from "../../core/src/log/storage/internal/dataFolder.ts"
import { assert } from "@effect/vitest"
import { Array, Effect, Exit, Fiber, Latch, Layer, Option, Schema, Stream } from "effect"
import { Activity, DurableDeferred, DurableQueue, Workflow } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long, onPostgres } from "../../harness/tags.ts"
import { DiskImage } from "../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../simulation/src/disk/SimDisk.ts"
import { eventually } from "./cloud.ts"
import {
  Approval,
  approve,
  beforeImports,
  documentsIn,
  list,
  makeOldCloud,
  makeSteps,
  Order,
  start,
  steer,
  untilMoved
} from "./move.ts"
import {
  describeRun,
  failureOf,
  Flow,
  makeCloud,
  nap,
  step,
  summary,
  untilState,
  written
} from "./runners.ts"

const until = (id: string, state: string) => untilState(id, state, "Order")
const stateOf = (id: string) => Effect.map(describeRun(id, "Order"), ({ state }) => state)
const ofSwitch = (infos: ReadonlyArray<string>) => infos.filter((line) => /language 4/.test(line))
const awaitsApproval = Order.toLayer(() => DurableDeferred.await(Approval))
const Mails = DurableQueue.make({
  name: "mails",
  payload: { id: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ id }) => id
})

long(simulated)("[WF40] a node logs once why the switch waits, and once that it is made", () =>
  Effect.gen(function* () {
    const { deploy, infos, upgrade } = yield* makeOldCloud()
    yield* deploy(awaitsApproval)
    yield* Effect.delay(upgrade, 5000)
    yield* Effect.delay(deploy(awaitsApproval), 5000)
    const [waits, made, ...others] = ofSwitch(infos)
    assert.include(waits, "because n9 has only language 3")
    assert.include(made, "can no longer go back to 0.1.0")
    assert.deepEqual(others, [])
  })
)

onPostgres(long(simulated))(
  "[WF40] a new cloud begins on the journal, and logs nothing of it",
  () =>
    Effect.gen(function* () {
      const { deploy, infos, run } = yield* makeCloud({ nodes: 3 })
      yield* deploy(awaitsApproval)
      yield* run(start("a"))
      assert.deepEqual([yield* run(documentsIn("requests")), ofSwitch(infos)], [0, []])
    })
)

long(simulated)("[WF41] [WF42] runs that sleep, wait or work go on, and their callers follow", () =>
  Effect.gen(function* () {
    const { deploy, logs, run, upgrade } = yield* makeOldCloud()
    const { count, starts } = makeSteps()
    const mayEnd = Latch.makeUnsafe()
    const waits = {
      sleep: nap(4000),
      signal: DurableDeferred.await(Approval),
      child: Flow.execute({ id: "child" }),
      job: DurableQueue.process(Mails, { id: "job" }),
      step: count("slow", mayEnd.await)
    }
    const order = Order.toLayer(({ id }) =>
      Effect.all([count(`before ${id}`), waits[id as "job"], count(`after ${id}`)]).pipe(
        Effect.map(String)
      )
    )
    const child = Flow.toLayer(() => Effect.andThen(step("pack"), nap(4000)))
    const worker = DurableQueue.worker(Mails, () => Effect.as(mayEnd.await, "sent"))
    yield* deploy(Layer.mergeAll(order, child, worker))
    const results = Effect.forEach(Object.keys(waits), (id) => Order.execute({ id }), {
      concurrency: "unbounded"
    })
    const callers = yield* Effect.forkChild(run(results))
    yield* eventually(Effect.void, () => starts.length === 6)
    yield* Effect.delay(upgrade, 1000)
    yield* Effect.delay(run(Effect.all([approve("signal"), mayEnd.open])), 1000)
    assert.deepEqual(yield* Fiber.join(callers), ["1,,1", "1,yes,1", "1,,1", "1,sent,1", "1,1,1"])
    yield* run(untilMoved)
    assert.deepEqual([starts.length, yield* run(written)], [11, ["pack"]])
    assert.deepEqual(logs, [])
  })
)

onPostgres(simulated)(
  "[WF41] a signal, a cancellation and a second start reach a run that has not moved",
  () =>
    Effect.gen(function* () {
      const { deploy, run, upgrade } = yield* makeOldCloud()
      const { count, starts } = makeSteps()
      const mayEnd = Latch.makeUnsafe()
      const order = Order.toLayer(({ id }) =>
        Order.withCompensation(count(id, mayEnd.await), () => step(`undo ${id}`)).pipe(
          Effect.andThen(DurableDeferred.await(Approval))
        )
      )
      yield* deploy(order)
      yield* run(Effect.all([start("a"), start("b"), approve("a", "first")]))
      yield* Effect.andThen(
        eventually(Effect.void, () => starts.length === 2),
        upgrade
      )
      yield* run(Effect.all([start("a"), approve("a", "second")]))
      yield* run(Effect.flatMap(start("b"), (id) => Order.interrupt(id)))
      assert.equal(yield* run(documentsIn("runs")), 0)
      yield* mayEnd.open
      assert.equal(yield* run(Order.execute({ id: "a" })), "first")
      yield* run(until("b", "cancelled"))
      assert.deepEqual([starts.toSorted(), yield* run(written)], [["a", "b"], ["undo b"]])
    })
)

onPostgres(long(simulated))(
  "[WF42] runs that have ended keep their results, their keys and their steps",
  () =>
    Effect.gen(function* () {
      const { deploy, run, upgrade } = yield* makeOldCloud()
      const { count, starts } = makeSteps()
      const bank = { isUp: false }
      const execute = Effect.suspend(() => (bank.isUp ? Effect.void : Effect.fail("no money")))
      const endings = {
        short: Effect.succeed("receipt"),
        long: Effect.succeed("é".repeat(5000)),
        failed: Activity.make({ name: "charge", error: Schema.String, execute }),
        died: Effect.die("a bug"),
        cancelled: DurableDeferred.await(Approval)
      }
      const ids = Object.keys(endings)
      yield* deploy(Order.toLayer(({ id }) => Effect.andThen(count(id), endings[id as "short"])))
      yield* run(Effect.forEach(ids, start))
      yield* run(Effect.andThen(until("cancelled", "suspended"), steer("cancel", "cancelled")))
      yield* run(until("cancelled", "cancelled"))
      const look = Effect.forEach(ids, (id) =>
        Effect.gen(function* () {
          const exit = yield* Effect.exit(Order.execute({ id }))
          const { steps, stepCount: _, ...shown } = yield* describeRun(id, "Order")
          const activities = steps.filter(({ kind }) => kind === "activity")
          return [Exit.getSuccess(exit), Exit.findErrorOption(exit), shown, activities]
        })
      )
      const before = yield* run(look)
      yield* Effect.andThen(upgrade, run(untilMoved))
      assert.deepEqual(yield* run(look), before)
      bank.isUp = true
      yield* run(Effect.andThen(steer("retry", "failed"), until("failed", "completed")))
      assert.deepEqual(starts.toSorted(), ids.toSorted())
    })
)

simulated("[WF42] a run that was suspended by its failure stays so until it is resumed", () =>
  Effect.gen(function* () {
    const { deploy, run, upgrade } = yield* makeOldCloud()
    let replays = 0
    const body = Effect.suspend(() => (++replays === 1 ? Effect.fail("no") : Effect.void))
    yield* deploy(Order.annotate(Workflow.SuspendOnFailure, true).toLayer(() => body))
    const executionId = yield* run(Effect.tap(start("a"), until("a", "suspended")))
    yield* Effect.andThen(upgrade, run(Effect.andThen(untilMoved, approve("a"))))
    assert.deepEqual([yield* Effect.delay(run(stateOf("a")), 1000), replays], ["suspended", 1])
    assert.equal(Option.getOrThrow(yield* run(Order.poll(executionId)))._tag, "Suspended")
    yield* run(Effect.andThen(Order.resume(executionId), until("a", "completed")))
  })
)

onPostgres(simulated)(
  "[WF42] runs that this release cannot read move, and go on with one that can",
  () =>
    Effect.gen(function* () {
      const { deploy, run, upgrade } = yield* makeOldCloud()
      const Narrow = Workflow.make("Order", { payload: { id: Schema.Int }, idempotencyKey: String })
      yield* deploy(Layer.empty)
      yield* run(Effect.all([Flow.execute({ id: "a" }, { discard: true }), start("b")]))
      yield* deploy(Narrow.toLayer(() => Effect.void))
      yield* Effect.andThen(upgrade, run(untilMoved))
      yield* run(Effect.all([untilState("a", "waiting"), until("b", "waiting")]))
      yield* deploy(
        Layer.merge(
          Flow.toLayer(() => step("a")),
          Order.toLayer(() => step("b"))
        )
      )
      yield* run(Effect.all([untilState("a", "completed"), until("b", "completed")]))
      assert.deepEqual(yield* run(written), ["a", "b"])
    })
)

for (const [crashesBefore, crashesMax] of [
  [4, 4],
  [2, 5]
] as const)
  long(simulated)(`[WF42] a run that has ended ${crashesBefore} processes keeps that count`, () =>
    Effect.gen(function* () {
      const sharding = { shardsPerGroup: 3, entityTerminationTimeout: 10 }
      const { crash, deploy, run, upgrade } = yield* makeOldCloud({ options: { sharding } })
      const { count, starts } = makeSteps()
      const program = Order.toLayer(() => Effect.asVoid(count("poison", Effect.sleep("1 hour"))))
      yield* Effect.andThen(deploy(program), run(start("a")))
      const look = Effect.map(run(stateOf("a")), (state) => state === "set-aside")
      for (let crashes = 0; ; crashes++) {
        if (yield* eventually(look, (isSetAside) => isSetAside || starts.length > crashes)) break
        yield* crash
        if (crashes + 1 === crashesBefore && crashesBefore < 4) yield* upgrade
        yield* deploy(program)
      }
      yield* Effect.andThen(upgrade, run(untilMoved))
      assert.equal(yield* Effect.delay(run(stateOf("a")), 1000), "set-aside")
      assert.isAtMost(starts.length, crashesMax)
    })
  )

onPostgres(long(simulated))(
  "[WF43] the operator sees and steers all runs before, during and after the move",
  () =>
    Effect.gen(function* () {
      const { deploy, run, upgrade } = yield* makeOldCloud()
      const { count, starts } = makeSteps()
      const mayEnd = Latch.makeUnsafe()
      const order = Order.toLayer(({ id }) =>
        Effect.andThen(
          count(id, id.startsWith("slow") ? mayEnd.await : Effect.void),
          DurableDeferred.await(Approval)
        )
      )
      yield* deploy(order)
      const ids = ["a", "slow1", "b", "c", "slow2", "slow3", "d"]
      for (const id of ids) yield* Effect.delay(run(start(id)), 20)
      yield* eventually(Effect.void, () => starts.length === ids.length)
      const pagesFrom = Effect.fnUntraced(function* (cursor?: string) {
        const shown: Array<string> = []
        do {
          const page = yield* list({ limit: 2, ...(cursor !== undefined && { cursor }) })
          assert.equal(page.total, ids.length)
          shown.push(...page.runs.map(({ payload }) => JSON.parse(payload!).id))
          cursor = page.next
        } while (cursor !== undefined)
        return shown
      })
      const check = Effect.gen(function* () {
        assert.deepEqual(yield* pagesFrom(), ids.toReversed())
        const { runs } = (yield* summary).workflows[0]!
        assert.equal(runs.running + runs.suspended + runs.cancelled, ids.length)
        yield* Effect.forEach(ids, stateOf)
      })
      yield* run(check)
      const { next } = yield* run(list({ limit: 2 }))
      yield* Effect.andThen(upgrade, run(eventually(documentsIn("runs"), (moved) => moved === 4)))
      yield* run(check)
      assert.includeMembers(yield* run(pagesFrom(next)), ids.slice(0, 5))
      assert.include(yield* run(failureOf(steer("delete", "slow1"))), "when its step has ended")
      yield* run(Effect.all([steer("cancel", "slow1"), steer("cancel", "a"), mayEnd.open]))
      yield* run(
        Effect.all([untilMoved, until("slow1", "cancelled"), until("a", "cancelled"), check])
      )
    })
)

simulated("[WF44] after the move, nothing reads the runs of Effect's engine", () =>
  Effect.gen(function* () {
    const { database, deploy, run, upgrade } = yield* makeOldCloud()
    const { poll } = database
    let polls = 0
    const counted: typeof poll = (query) => {
      if (JSON.stringify(query.filter).includes("Workflow/")) polls++
      return poll(query)
    }
    Object.assign(database, { poll: counted })
    yield* deploy(awaitsApproval)
    yield* run(Effect.andThen(start("a"), until("a", "suspended")))
    yield* Effect.andThen(upgrade, run(untilMoved))
    const before = yield* Effect.delay(
      Effect.sync(() => polls),
      1000
    )
    yield* run(Effect.all([approve("a"), start("b"), steer("cancel", "b"), summary, list()]))
    yield* Effect.sleep("5 seconds")
    assert.isAbove(before, 0)
    assert.equal(polls, before)
  })
)

onPostgres(simulated)("[WF45] a signal that comes while its run is moved follows it", () =>
  Effect.gen(function* () {
    const { database, deploy, run, upgrade } = yield* makeOldCloud()
    yield* deploy(awaitsApproval)
    yield* run(Effect.andThen(start("a"), until("a", "suspended")))
    // Effect's engine would find the signal too, if it had the workflow.
    yield* deploy(Layer.empty)
    const [isMoving, mayMove] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
    beforeImports(database, () => Effect.andThen(isMoving.open, mayMove.await))
    yield* Effect.andThen(upgrade, isMoving.await)
    yield* Effect.andThen(run(approve("a")), mayMove.open)
    yield* run(untilMoved)
    yield* deploy(awaitsApproval)
    assert.equal(yield* run(Order.execute({ id: "a" })), "yes")
  })
)

long(simulated)(
  "[WF45] a long run moves in small writes, and a crash in between loses nothing",
  () =>
    Effect.gen(function* () {
      const { crash, database, deploy, run, upgrade } = yield* makeOldCloud()
      let starts = 0
      const execute = Effect.sync(() => `${starts++}`.padEnd(20_000))
      const steps = Array.makeBy(40, (at) =>
        Activity.make({ name: `${at}`, success: Schema.String, execute })
      )
      const program = Order.toLayer(() =>
        Effect.all([Effect.all(steps, { concurrency: 40 }), DurableDeferred.await(Approval)]).pipe(
          Effect.map(([results]) => `${new Set(results).size}`)
        )
      )
      yield* deploy(program)
      yield* run(Effect.andThen(start("a"), until("a", "suspended")))
      const lengths: Array<number> = []
      beforeImports(database, (text) => (lengths.push(text.length) === 4 ? crash : Effect.void))
      yield* Effect.andThen(
        upgrade,
        eventually(Effect.void, () => lengths.length >= 4)
      )
      assert.deepEqual(
        [yield* run(documentsIn("runs")), (yield* run(documentsIn("steps"))) > 0],
        [0, true]
      )
      yield* deploy(program)
      yield* run(Effect.andThen(untilMoved, approve("a")))
      assert.deepEqual([yield* run(Order.execute({ id: "a" })), starts], ["40", 40])
      assert.isBelow(Math.max(...lengths), 150_000)
    })
)

onPostgres(simulated)("[WF46] with `language: 3`, the journal stays empty and the language 3", () =>
  Effect.gen(function* () {
    const { deploy, infos, run } = yield* makeCloud({ language: 3 })
    yield* deploy(Order.toLayer(() => Effect.andThen(step("pay"), nap(3000))))
    yield* run(Order.execute({ id: "a" }))
    assert.deepEqual(yield* run(Effect.all([documentsIn("runs"), documentsIn("steps")])), [0, 0])
    const { host } = yield* run(Effect.service(Database))
    assert.isBelow(host!.current().language, 4)
    yield* eventually(Effect.void, () =>
      ofSwitch(infos).join().includes("workflows stay on the engine of 0.1.0")
    )
  })
)

simulated("[WF47] a cloud that is restored from a backup in language 3 moves its runs", () =>
  Effect.gen(function* () {
    const { count, starts } = makeSteps()
    const program = Order.toLayer(({ id }) =>
      Effect.andThen(count(id), DurableDeferred.await(Approval))
    )
    const takeBackup = Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud({ language: 3 })
      yield* deploy(program)
      yield* run(Effect.all([approve("done", "early"), Order.execute({ id: "done" })]))
      yield* run(Effect.andThen(start("open"), until("open", "suspended")))
      return yield* run(Client.use(({ stream }) => Stream.mkUint8Array(stream(TakeBackup, {}))))
    })
    const bytes = yield* Effect.scoped(takeBackup)
    const disk = yield* Disk
    yield* disk.makeDirectory("/backups")
    yield* replaceFile({ disk, directory: "/backups" }, "shop", bytes)
    const { deploy, infos, run } = yield* makeCloud({ restore: "/backups/shop" })
    yield* deploy(program)
    yield* run(Effect.andThen(untilMoved, approve("open")))
    const results = yield* run(Effect.forEach(["done", "open"], (id) => Order.execute({ id })))
    assert.deepEqual(
      [results, starts],
      [
        ["early", "yes"],
        ["done", "open"]
      ]
    )
    assert.equal(ofSwitch(infos).length, 1)
  }).pipe(Effect.provideService(Disk, SimDisk.make(new DiskImage())))
)
