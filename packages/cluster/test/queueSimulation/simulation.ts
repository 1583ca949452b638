/** Runs a queue with limits on three nodes with disks, while the nodes fail. `plan.ts` draws a seed's story. */
import { Client, CloudNode, Mutation } from "@distri/core"
import { Sim } from "@distri/simulation"
import { Clock, Effect, Layer, References, Schedule, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { ClusterDistri, Queue, RetryAfterError } from "../../src/index.ts"
import { leaseMs, nodes } from "../simulation/plan.ts"
import { type Plan, planOf, stoppedGroup, Task } from "./plan.ts"
import { Witness } from "./Witness.ts"

class Offer extends Mutation.make("Offer", { payload: Schema.Array(Task) }) {}
class Pause extends Mutation.make("Pause", { payload: Schema.Boolean }) {}

const tickMs = 40
const patienceMs = 120_000
const nowMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1e6)

const surely = <A, E>(effect: Effect.Effect<A, E>) => Effect.retry(effect, Schedule.spaced(100))

const programOf = ({ concurrency, groupLimits, limits }: Plan, witness: Witness) => {
  const Tasks = Queue.make("tasks", Task, {
    group: ({ group }) => group,
    limits,
    groupLimits,
    maxAttempts: 100,
    retrySchedule: Schedule.spaced(300)
  })
  const worker = Tasks.consume(
    function* (task, { attempts }) {
      let fromMs = yield* nowMs
      const spans = witness.starts(task, fromMs)
      for (let ms = 0; ms < task.workMs; ms += tickMs) {
        const toMs = yield* Effect.delay(nowMs, tickMs)
        if (toMs - fromMs < 2 * tickMs) spans.push([fromMs, toMs])
        fromMs = toMs
      }
      if (attempts > 1 || task.first === "succeeds") return
      const holdBack = task.first === "holds back" ? "group" : undefined
      return yield* new RetryAfterError({ message: "429", delay: 500, holdBack })
    },
    { concurrency }
  )
  const offer = (task: Task) => {
    const { group, hasKey, id, priority } = task
    return Tasks.offer(task, { id, priority, ifExists: "keep", key: hasKey ? group : undefined })
  }
  const handlers = Layer.mergeAll(
    Offer.toLayer((tasks) => Effect.forEach(tasks, offer, { discard: true })),
    Pause.toLayer((isPaused) =>
      Effect.asVoid((isPaused ? Tasks.pauseGroup : Tasks.resumeGroup)(stoppedGroup))
    )
  )
  const sharding = { shardsPerGroup: 1, refreshAssignmentsInterval: 1000 }
  return ({ address: listen, others: seeds }: Sim.Node) => {
    const node = { listen, seeds, data: "/data", log: { segmentBytes: 64 * 1024 } }
    return worker.pipe(
      Layer.provide(ClusterDistri.layer({ lease: leaseMs, sharding })),
      Layer.provide(Layer.effectDiscard(witness.watch)),
      Layer.provideMerge(CloudNode.layer(RpcGroup.make(Offer, Pause), node)),
      Layer.provide([handlers, Layer.succeed(References.TracerEnabled, false)])
    )
  }
}

const customer = Effect.fnUntraced(function* ({ offers, pause }: Plan, witness: Witness) {
  const { call } = yield* Client
  // With a key, an attempt that seemed lost cannot pause the group again later.
  const setPause = (isPaused: boolean) =>
    surely(call(Pause, isPaused, { idempotencyKey: `pause-${isPaused}` }))
  const pausing = Effect.gen(function* () {
    yield* Effect.delay(setPause(true), pause.atMs)
    for (const { id } of pause.tasks) witness.paused.add(id)
    yield* Effect.andThen(surely(call(Offer, pause.tasks)), Effect.sleep(pause.forMs))
    witness.paused.clear()
    yield* setPause(false)
  })
  const offering = offers.map(({ atMs, tasks }) => Effect.delay(surely(call(Offer, tasks)), atMs))
  yield* Effect.all([pausing, ...offering], { concurrency: "unbounded" })
  const ids = [...offers, pause].flatMap(({ tasks }) => tasks.map(({ id }) => id))
  const open = () => ids.filter((id) => !witness.completed.has(id))
  for (let ms = 0; open().length > 0 && ms < patienceMs; ms += 250) yield* Effect.sleep(250)
  if (open().length > 0) witness.problems.push(`these jobs starve: ${open().join(", ")}`)
  witness.checkLimits()
  // Lets the simulator look at the problems.
  yield* Effect.sleep(10)
})

/** Returns the report of the simulator, and how often each situation has occurred. */
export const run = Effect.fnUntraced(function* (seed: number) {
  const plan = planOf(seed)
  const witness = new Witness(plan)
  const report = yield* Sim.run({
    seed,
    nodes: nodes.length,
    clients: 1,
    // The client ends the run.
    duration: "10 minutes",
    livenessPhase: 1,
    hardware: Sim.disksThatSyncWithin(10),
    network: { delayMaxMs: 10, resendMs: 200 },
    faults: plan.faults,
    node: programOf(plan, witness),
    client: ({ nodes: seeds }) => Effect.provide(customer(plan, witness), Client.layer({ seeds })),
    check: [Sim.invariant("WF95", () => witness.problems[0])]
  })
  for (const { kind } of plan.faults) witness.count(`faults: ${kind}`)
  return { report, coverage: witness.coverage }
})
