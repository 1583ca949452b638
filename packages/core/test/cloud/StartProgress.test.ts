/** What a node says of its start. */
import { assert } from "@effect/vitest"
import * as State from "@distri/store/state/State"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { limitsOf } from "@distri/database/node/replica/limits"
import { makeMonitor } from "@distri/database/node/writes/fullness"
import { startClient } from "../../../harness/cloud.ts"
import type { Running } from "../../../harness/network.ts"
import { long } from "../../../harness/tags.ts"
import { RestartsOften } from "@distri/rpc/base/RestartsOften"
import { CurrentStart, OnStart, StartProgress } from "@distri/rpc/base/StartProgress"
import { type Machine, makeMachines, test } from "./observed.ts"

const addNotes = Effect.fnUntraced(function* ({ stop }: Pick<Running, "stop">, count: number) {
  const { execute } = (yield* startClient([1], 1)).documents
  yield* Effect.ignore(execute({ _tag: "CreateCollection", collection: "notes" }))
  const document = { text: "x".repeat(100_000) }
  yield* Effect.replicateEffect(
    execute({ _tag: "AddDocument", collection: "notes", document }),
    count
  )
  yield* Effect.sleep("1 second")
  yield* stop
}, Effect.scoped)

/** Leaves a folder with a snapshot of several chunks: a node that restarts often writes one early. */
const fill = (machine: Machine) =>
  Effect.flatMap(Effect.provideService(machine.start(), RestartsOften, true), (running) =>
    addNotes(running, 12)
  )

/** The folder's check reads the snapshot once, before the node loads it. */
const slowDownLoad = (machine: Machine, readMs: number) => {
  let progress: StartProgress
  const isLoading = () => /snapshot/.test(Effect.runSync(progress.current)?.doing ?? "")
  machine.disk.delayMs = (operation, path) =>
    operation === "readAt" && path.endsWith(".snap") && isLoading() ? readMs : 0
  return Effect.provideService(OnStart, (started) => void (progress = started))
}

long(test)(
  "[OB12] a long start logs its progress, and is not ready before it has loaded; a short one is silent",
  function* () {
    const machine = yield* (yield* makeMachines).machine(1, [])
    yield* fill(machine)
    yield* (yield* machine.start()).stop
    assert.deepStrictEqual(machine.lines, [])

    const { node } = yield* machine.start().pipe(slowDownLoad(machine, 30_000))
    assert.strictEqual((yield* node.stats).collections[0]?.documents, 12)
    const [last, ...earlier] = machine.lines.toReversed()
    assert.isAbove(Number(/^this node is ready after (\d+) s$/.exec(last!)![1]), 70)
    const pattern =
      /^this node has been starting for \d+ s, and reads a snapshot, at (\d+) % of \d\.\d MB$/
    const shares = earlier
      .toReversed()
      .map((line) => Number(pattern.exec(line)?.[1] ?? assert.fail(line)))
    assert.deepStrictEqual(
      shares,
      shares.toSorted((a, b) => a - b)
    )
    assert.isAbove(new Set(shares).size, 2)
  }
)

test("[OB12] a start goes through its folder, the snapshot and the log", function* () {
  const machine = yield* (yield* makeMachines).machine(1, [])
  yield* fill(machine)
  yield* addNotes(yield* machine.start(), 4)
  const seen = new Set<string>()
  let progress: StartProgress | undefined
  yield* Effect.suspend(() => progress?.current ?? Effect.undefined).pipe(
    Effect.map((step) => step && seen.add(step.doing.split(",")[0]!)),
    Effect.andThen(Effect.yieldNow),
    Effect.forever,
    Effect.forkScoped
  )
  machine.disk.delayMs = () => 5
  yield* Effect.provideService(machine.start(), OnStart, (started) => void (progress = started))
  assert.includeMembers([...seen], ["reads its data folder", "reads a snapshot", "replays the log"])
  assert.isUndefined(yield* progress!.current)
})

test("[LM18] a node whose seeds are down serves only once it has loaded its own data", function* () {
  const { machine } = yield* makeMachines
  const machines = yield* Effect.forEach([1, 2, 3], (port) => machine(port, [1, 2, 3]))
  const all = yield* Effect.forEach(machines, ({ start }) => start(), { concurrency: 3 }).pipe(
    Effect.provideService(RestartsOften, true)
  )
  const stop = Effect.forEach(all, (one) => one.stop, { concurrency: 3, discard: true })
  yield* addNotes({ stop }, 2)
  const { node } = yield* machines[0]!.start().pipe(slowDownLoad(machines[0]!, 6000))
  assert.isUndefined((yield* node.stats).leader)
  assert.isAbove((yield* node.stats).collections[0]?.documents ?? 0, 0)
})

test("[OB17] a node warns of a full database only once it has started", function* () {
  const progress = new StartProgress()
  const lines: Array<string> = []
  const limits = limitsOf({ maxDocuments: 1 }, false)
  const { check } = yield* makeMonitor(() => ({ ...State.empty, documents: 1 }), limits, false)
  const warn = check.pipe(
    Effect.provideService(CurrentStart, progress),
    Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(String(message)))]))
  )
  progress.stage = Effect.succeed({ doing: "replays the log", isWork: true })
  yield* warn
  assert.isEmpty(lines)
  progress.stage = undefined
  yield* warn
  assert.match(lines.join(), /^the database is full/)
})
