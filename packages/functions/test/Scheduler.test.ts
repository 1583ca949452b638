/** What a node charges for its thread, on clocks that the tests drive. */
import { assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Selection from "@distri/store/query/Selection"
import { empty } from "@distri/store/state/State"
import * as PacedReads from "@distri/database/node/reads/pacedReads"
import { Scheduler } from "../src/live/Scheduler.ts"
import { ReadSet } from "../src/queries/readSet.ts"
import { Invalidator } from "../src/live/pure/Invalidator.ts"
import type { SharedResult } from "../src/live/pure/Subscriptions.ts"
import { Task } from "@distri/rpc/admission/task"
import { Load } from "@distri/rpc/base/Load"
import { Timeshare } from "@distri/rpc/admission/timeshare"

/** A change that touches no result is tested against 1,000 of eve's, and then 10 of bob's. */
const search = Effect.fnUntraced(function* (hasSeveralParties: boolean) {
  let nanos = 0n
  const clock = { monotonicTimeNanosUnsafe: () => (nanos += 100_000n) } as Clock.Clock
  const timeshare = new Timeshare(Context.make(Clock.Clock, clock))
  const invalidator = new Invalidator<SharedResult>(100)
  const selection = Selection.parseRead({ filter: { count: { $gt: 1 } } })
  for (const party of [...Array<string>(1000).fill("user eve"), ...Array(10).fill("user bob")]) {
    const reads = new ReadSet()
    reads.addRange("items", selection as Selection.Selection, [])
    const shared = {
      spec: { service: { _tag: "Search" } },
      subscriptions: new Set([{ payer: party }])
    }
    invalidator.set(shared as never, 0, reads)
  }
  const after = { document: { _id: "x", count: 0 }, bytes: 20 }
  invalidator.push(1, [{ kind: "added", collection: "items", id: "x", index: 1, after } as never])
  const host = { timeshare, pace: PacedReads.make(timeshare).run }
  const scheduler = new Scheduler(
    host as never,
    () => {},
    () => {}
  )
  const state = { ...empty, index: 1 as never }
  const found = yield* scheduler.search(invalidator, state, () => hasSeveralParties)
  const owners = new Set(Array.from(found, ({ subscriptions }) => [...subscriptions][0]!.payer))
  return {
    owners: [...owners],
    eve: timeshare.usage().parties.find(({ party }) => party === "user eve")!
  }
})

it.live("[FA4] a user's tests end after 5 ms, and only that user's queries run again", () =>
  Effect.map(search(true), ({ eve, owners }) => {
    assert.deepEqual(owners, ["user eve"])
    assert.equal(eve.service, "Search")
    assert.closeTo(eve.ms, 5, 1)
  })
)

it.live("[FA4][FN8] a user who is alone has every range tested", () =>
  Effect.map(search(false), ({ eve, owners }) => {
    assert.deepEqual(owners, [])
    assert.closeTo(eve.ms, 100, 1)
  })
)

it("[FA6] a task is not charged for the thread's wait for a processor", () => {
  let [nowMs, runnableMs] = [0, 0]
  const clock = { monotonicTimeNanosUnsafe: () => BigInt(nowMs * 1e6) } as Clock.Clock
  const load = { thread: () => ({ cpuMs: 0, runnableMs }) } as Load["Service"]
  const timeshare = new Timeshare(Context.add(Context.make(Clock.Clock, clock), Load, load))
  const task = new Task("user bob", "Inbox")
  timeshare.run(task, () => ([nowMs, runnableMs] = [600, 595]))
  assert.deepEqual([task.ms, timeshare.usage().parties[0]!.ms], [5, 5])
})

it.each([
  [0, 1 / 4],
  [0.25, 1 / 8],
  [3, 1 / 16]
])("[FA8] a thread that waits %d times as long as it works gives a heavy user %d", (wait, part) => {
  let [nowMs, usedMs] = [0, 0]
  const clock = { monotonicTimeNanosUnsafe: () => BigInt(nowMs * 1e6) } as Clock.Clock
  const load = { thread: () => ({ cpuMs: nowMs, runnableMs: wait * nowMs }) } as Load["Service"]
  const timeshare = new Timeshare(Context.add(Context.make(Clock.Clock, clock), Load, load))
  const [eve, bob] = [new Task("user eve", "Report"), new Task("user bob", "Inbox")]
  for (; nowMs < 20_000; nowMs += 1) {
    timeshare.ask(bob.party)
    if (nowMs % 100 === 0) timeshare.run(bob, () => (nowMs += 10))
    assert.isFalse(timeshare.isOfHeavyUser(bob))
    while (!timeshare.isOfHeavyUser(eve)) timeshare.run(eve, () => ((nowMs += 1), (usedMs += 1)))
  }
  assert.closeTo(usedMs / nowMs, part, 0.01)
})
