import { Client, db, SteerRun } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect, Latch, Schema } from "effect"
import { Activity } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long, onPostgres, tagged } from "../../harness/tags.ts"
import { CronJob, transact } from "../src/index.ts"
import { eventually } from "./cloud.ts"
import { type Commit, intercept, noReply } from "./commits.ts"
import { inCronRun, inJob, inWorkflow, type Place, places, Tasks, type Work } from "./places.ts"
import {
  failureOf,
  Flow,
  makeCloud,
  nap,
  Notes,
  step,
  storedCounts,
  untilState,
  written
} from "./runners.ts"

const note = (text: string, name = text) =>
  transact(name, function* () {
    yield* db(Notes).add({ text })
  })

/** A block that writes a note, and then runs `work`. */
const after = (name: string, work: Work, options = {}) =>
  transact(name, () => Effect.andThen(db(Notes).add({ text: name }), work) as never, options)

const until = (holds: () => boolean) => eventually(Effect.void, holds)

/** Runs `work` in `place` to its end, and returns its result. */
const resultIn = Effect.fnUntraced(function* <A>(place: Place, work: Effect.Effect<A, any, any>) {
  const { deploy, run } = yield* makeCloud()
  const results: Array<A> = []
  yield* deploy(place.layer(Effect.map(work, (result) => results.push(result))))
  yield* Effect.andThen(
    run(place.start),
    until(() => results.length > 0)
  )
  return { result: results[0]!, notes: yield* run(written) }
})

/** Its next time leaves room for retries. */
const inSlowCronRun = {
  name: "a cron run",
  layer: (work: Work) => CronJob.make("report", "*/10 * * * * *", { zone: "UTC" }, () => work),
  start: Effect.void
} as unknown as Place

for (const place of places) {
  const { name } = place
  const test = tagged(place.tags ?? [], simulated)
  const testOnPostgres = [inWorkflow, inJob, inCronRun].includes(place) ? onPostgres(test) : test
  // Only the end of its lease frees the job of a crashed runner.
  const doomed = place === inJob ? { lease: 3000 } : {}

  testOnPostgres(
    `[WF30] after a crash, the blocks of ${name} get their first results and errors`,
    () =>
      Effect.gen(function* () {
        const { crash, deploy, run } = yield* makeCloud()
        const seen: Array<unknown> = []
        const count = transact(
          "count",
          function* () {
            yield* db(Notes).add({ text: "counted" })
            return BigInt(yield* db(Notes).count())
          },
          { success: Schema.BigInt }
        )
        const refuse = transact(
          "refuse",
          function* () {
            yield* db(Notes).add({ text: "refused" })
            return yield* Effect.fail(seen.length)
          },
          { error: Schema.Int }
        )
        const work = Effect.gen(function* () {
          seen.push([yield* count, yield* Effect.flip(refuse)])
          if (seen.length === 1) yield* Effect.interruptible(Effect.never)
        })
        yield* Effect.andThen(deploy(place.layer(work), doomed), run(place.start))
        yield* until(() => seen.length === 1)
        yield* Effect.andThen(crash, deploy(place.layer(work)))
        yield* until(() => seen.length === 2)
        assert.deepEqual(seen, [
          [1n, 0],
          [1n, 0]
        ])
        assert.deepEqual(yield* run(written), ["counted"])
      })
  )

  long(simulated)(`[WF12] ${name} waits for a release that can read the result of its block`, () =>
    Effect.gen(function* () {
      const { crash, deploy, logs, run } = yield* makeCloud()
      const seen: Array<unknown> = []
      let success: Schema.Top = Schema.Int
      const work = Effect.gen(function* () {
        seen.push(yield* after("load", Effect.succeed(7), { success }))
        if (seen.length === 1) yield* Effect.interruptible(Effect.never)
      })
      yield* Effect.andThen(deploy(place.layer(work)), run(place.start))
      yield* until(() => seen.length === 1)
      success = Schema.String
      yield* Effect.andThen(crash, deploy(place.layer(work)))
      yield* until(() => logs.some((line) => /waits for a (release|worker)/.test(line)))
      success = Schema.Int
      yield* deploy(place.layer(work))
      yield* until(() => seen.length === 2)
      assert.deepEqual([seen, yield* run(written)], [[7, 7], ["load"]])
    })
  )

  testOnPostgres(
    `[WF30] a block of ${name} writes once if its reply is lost, or its commit late`,
    () =>
      Effect.gen(function* () {
        const { deploy, run } = yield* makeCloud()
        const held = new Map<string, Commit>()
        const send = (commit: Commit, text: string) => {
          const [fault] = /lost|late/.exec(/"text":"\w+"/.exec(text)?.[0] ?? "") ?? []
          if (fault === undefined) return commit
          if (held.has(fault)) return Effect.andThen(Effect.ignore(held.get(fault)!), commit)
          held.set(fault, commit)
          return fault === "lost" ? Effect.andThen(commit, noReply) : noReply
        }
        yield* run(intercept(send))
        yield* deploy(place.layer(Effect.all([note("lost"), note("late"), note("over")])))
        yield* run(place.start)
        const notes = yield* eventually(run(written), (all) => all.includes("over"))
        assert.deepEqual([...held.keys()], ["lost", "late"])
        assert.deepEqual(notes, ["late", "lost", "over"])
      })
  )

  testOnPostgres(`[WF30] a block's commit is refused once another runner has ${name}`, () =>
    Effect.gen(function* () {
      const { crash, deploy, run } = yield* makeCloud()
      const [hasMoved, mayGoOn] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
      let held: Commit | undefined
      const send = (commit: Commit) => {
        held ??= commit
        return hasMoved.isOpen() ? commit : noReply
      }
      const block = transact(function* () {
        if (held === undefined) return void (yield* db(Notes).add({ text: "first runner" }))
        if (!hasMoved.isOpen()) return
        yield* mayGoOn.await
        yield* db(Notes).add({ text: "second runner" })
      })
      let hasCrashed = false
      const work = Effect.suspend(() => (hasCrashed ? Effect.andThen(hasMoved.open, block) : block))
      yield* run(intercept(send))
      yield* Effect.andThen(deploy(place.layer(work), doomed), run(place.start))
      yield* until(() => held !== undefined)
      yield* crash
      hasCrashed = true
      yield* deploy(place.layer(work))
      yield* Effect.all([hasMoved.await, Effect.ignore(held!), mayGoOn.open])
      assert.deepEqual(yield* eventually(run(written), (all) => all.length > 0), ["second runner"])
    })
  )
}

for (const [place, test] of [
  [inJob, onPostgres(simulated)],
  [inSlowCronRun, long(simulated)]
] as const)
  test(`[WF30] a retry of ${place.name} repeats a failed block, unless another has followed`, () =>
    Effect.gen(function* () {
      let attempts = 0
      const failing = (name: string, untilAttempt: number) =>
        after(
          name,
          Effect.suspend(() => (attempts < untilAttempt ? Effect.fail("not yet") : Effect.void)),
          { error: Schema.String }
        )
      const work = Effect.gen(function* () {
        attempts++
        yield* failing("handled", 2).pipe(Effect.catch(() => note("made up for")))
        yield* failing("repeated", 3)
        return attempts
      })
      const { notes, result } = yield* resultIn(place, work)
      assert.deepEqual([result, notes], [3, ["made up for", "repeated"]])
    }))

onPostgres(simulated)(
  "[WF31] in a workflow, a block's writes, offers and result are one commit",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const commits: Array<string> = []
      const block = transact("pay", function* () {
        yield* db(Notes).add({ text: "paid" })
        yield* Tasks.offer("mail")
      })
      yield* run(
        intercept((commit, text) =>
          Effect.tap(
            commit,
            Effect.sync(() => commits.push(text))
          )
        )
      )
      yield* Effect.andThen(deploy(inWorkflow.layer(block)), run(inWorkflow.start))
      const { steps } = yield* run(untilState("a", "completed"))
      assert.deepEqual(
        steps.map(({ name }) => name),
        ["pay"]
      )
      assert.lengthOf(commits, 1)
      for (const collection of ["notes", "distri--cluster-jobs", "distri--cluster-steps"])
        assert.include(commits[0], `"collection":"${collection}"`)
    })
)

onPostgres(simulated)("[WF31] a block compensates a workflow that is cancelled", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const pay = Flow.withCompensation(note("paid"), () => note("refunded"))
    yield* deploy(inWorkflow.layer(Effect.all([pay, nap(3_600_000), note("shipped")])))
    yield* Effect.andThen(run(inWorkflow.start), run(untilState("a", "suspended")))
    yield* run(
      Client.use(({ call }) => call(SteerRun, { workflow: "Flow", id: "a", action: "cancel" }))
    )
    yield* run(untilState("a", "cancelled"))
    assert.deepEqual(yield* run(written), ["paid", "refunded"])
  })
)

onPostgres(simulated)(
  "[WF31] an operator's retry of a workflow repeats only the block that has failed",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      let isMended = false
      const ship = transact(
        "ship",
        function* () {
          if (!isMended) return yield* Effect.fail("no truck")
          yield* db(Notes).add({ text: "shipped" })
        },
        { error: Schema.String }
      )
      yield* deploy(Flow.toLayer(() => Effect.andThen(note("paid"), ship)))
      yield* Effect.andThen(run(inWorkflow.start), run(untilState("a", "failed")))
      isMended = true
      yield* run(
        Client.use(({ call }) => call(SteerRun, { workflow: "Flow", id: "a", action: "retry" }))
      )
      yield* run(Flow.execute({ id: "a" }))
      assert.deepEqual(yield* run(written), ["paid", "shipped"])
    })
)

simulated("[WF33] in a workflow, a slip with a block names its cure", () =>
  Effect.gen(function* () {
    const unnamed = transact(() => Effect.void)
    const slips = [
      Effect.all([note("twice"), note("twice")]),
      Effect.all([unnamed, unnamed]),
      Activity.make({ name: "outer", execute: note("inner") }),
      after("with a step", step("inside")),
      after("with a sleep", nap(10))
    ]
    const { notes, result } = yield* resultIn(
      inWorkflow,
      Effect.forEach(slips as Array<Work>, failureOf)
    )
    assert.match(result[0]!, /uses the step name "twice" twice.*give each its own name/)
    assert.match(result[1]!, /two blocks of transact without a name.*name them/)
    assert.match(result[2]!, /refused inside an activity.*call it next/)
    for (const text of result.slice(3)) assert.match(text, /has no step, sleep.*before or after/)
    assert.deepEqual(notes, ["twice"])
  })
)

onPostgres(simulated)("[WF32] receipts go with their job, and blocks in a row share one key", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ options: { keepFinished: "1 second" } })
    const slots = new Set<string>()
    const send = (commit: Commit, text: string) => {
      slots.add(/"key":"[^"]*"/.exec(text)![0])
      return commit
    }
    yield* run(intercept(send))
    yield* deploy(inJob.layer(Effect.all([note("one"), note("two")])))
    for (const total of [2, 4]) {
      yield* run(Tasks.offer("a", { id: "same" }))
      yield* eventually(run(storedCounts), (counts) => counts.join() === "0,0,0")
      assert.lengthOf(yield* run(written), total)
    }
    assert.equal(slots.size, 1)
  })
)

simulated("[WF33] in a job, a slip with a block names its cure, and writes nothing", () =>
  Effect.gen(function* () {
    const direct = Client.use(({ collection }) => collection(Notes).add({ text: "direct" }))
    const slips: ReadonlyArray<readonly [Work, RegExp]> = [
      [Effect.all([note("twice"), note("twice")]), /block name "twice" twice.*its own name/],
      [after("value", Effect.succeed(1)), /"value" returned a value, and has no schema.*success:/],
      [after("type", Effect.succeed(1), { success: Schema.String }), /its schema does not allow/],
      [
        after("error", db(Notes).getOrFail("none")),
        /has failed with "DocumentNotFound.*declare it/
      ],
      [after("unyielded", Effect.succeed(Effect.log("never run"))), /yield\*/],
      [after("client", direct), /refused inside a mutation.*use db\(Collection\)/],
      [after("nested", note("inner")), /refused inside a mutation.*take the code out/],
      [transact("async", (async () => {}) as never), /returned a promise.*never async/]
    ]
    const work = Effect.forEach(slips, ([slip]) => failureOf(slip))
    const { notes, result } = yield* resultIn(inJob, work)
    for (const [at, [, message]] of slips.entries()) assert.match(result[at]!, message)
    assert.deepEqual(notes, ["twice"])
  })
)

simulated("[WF33] transact is refused outside background work, and with wrong arguments", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(inJob.layer(Effect.void))
    assert.match(yield* run(failureOf(note("outside"))), /only in a job.*define a Mutation/)
    const untyped = transact as (...args: Array<unknown>) => unknown
    assert.throws(() => untyped(Effect.void), /write transact\(function\*/)
    assert.throws(() => untyped(() => Effect.void, {}), /with a name and schemas/)
    assert.throws(() => untyped("pay", () => Effect.void, { result: Schema.Int }), /success/)
  })
)

long(simulated)("[WF34] blocks that conflict on three nodes lose no update", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ nodes: 3 })
    const increment = transact(function* () {
      const { text } = yield* db(Notes).getOrFail("counter")
      yield* db(Notes).replace({ _id: "counter", text: `${Number(text) + 1}` })
    })
    let ends = 0
    const handler = () => Effect.map(increment, () => void ends++)
    yield* deploy(Tasks.consume(handler, { concurrency: 4 }))
    yield* run(Client.use(({ collection }) => collection(Notes).add({ _id: "counter", text: "0" })))
    yield* run(Effect.replicateEffect(Tasks.offer("a"), 30, { concurrency: 30 }))
    yield* until(() => ends >= 30)
    assert.deepEqual(yield* run(written), ["30"])
  })
)

long(simulated)("[WF34] a block waits while the database is full, and says so", () =>
  Effect.gen(function* () {
    const { deploy, logs, run } = yield* makeCloud({ maxBytes: 100_000 })
    const notes = (yield* run(Client)).collection(Notes)
    const execute = Effect.orDie(
      Effect.asVoid(notes.add({ _id: "ballast", text: "x".repeat(100_000) }))
    )
    const fill = Activity.make({ name: "fill", execute })
    yield* deploy(inWorkflow.layer(Effect.andThen(fill, note("later"))))
    yield* run(inWorkflow.start)
    yield* until(() => logs.some((line) => /transact in the workflow Flow waits.*full/.test(line)))
    yield* notes.delete("ballast")
    yield* run(Flow.execute({ id: "a" }))
    assert.deepEqual(yield* run(written), ["later"])
  })
)
