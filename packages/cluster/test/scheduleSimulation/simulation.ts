/** Runs schedules and debounced jobs on three nodes with disks, while the nodes fail. `plan.ts` draws a seed's story. */
import { Client, CloudNode, Mutation } from "@distri/core"
import { Sim } from "@distri/simulation"
import { Clock, Effect, Layer, References, Schedule, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { ClusterDistri, Queue } from "../../src/index.ts"
import { leaseMs, nodes } from "../simulation/plan.ts"
import { debounce, type Plan, planOf } from "./plan.ts"
import { Witness } from "./Witness.ts"

const { Boolean: Flag, Int, String: Text, Struct } = Schema
const Edit = Struct({ id: Text, number: Int, workMs: Int, fails: Flag })

class Upsert extends Mutation.make("Upsert", {
  payload: Struct({ id: Text, variant: Int, value: Int })
}) {}
class Offer extends Mutation.make("Offer", { payload: Edit }) {}

const tickMs = 40
const patienceMs = 60_000
const nowMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1e6)

const surely = <A, E>(effect: Effect.Effect<A, E>) => Effect.retry(effect, Schedule.spaced(100))

/** The next release gives both queues groups. */
const programOf = (
  { schedules }: Plan,
  witness: Witness,
  isNext: boolean,
  { address: listen, others: seeds }: Sim.Node
) => {
  const options = {
    maxAttempts: 100,
    retrySchedule: Schedule.spaced(300),
    ...(isNext && { group: () => "all" })
  }
  const [Ticks, Edits] = [Queue.make("ticks", Int, options), Queue.make("edits", Edit, options)]
  const tick = Ticks.consume(
    (_, { occurrence }) => Effect.sleep(schedules[occurrence!.schedule]!.workMs),
    { concurrency: 4 }
  )
  const edit = Edits.consume(
    function* ({ fails, id, number, workMs }, { attempts }) {
      const spans = witness.starts(id, number)
      let fromMs = yield* nowMs
      for (let ms = 0; ms < workMs; ms += tickMs) {
        const toMs = yield* Effect.delay(nowMs, tickMs)
        if (toMs - fromMs < 2 * tickMs) spans.push([fromMs, toMs])
        fromMs = toMs
      }
      if (fails && attempts === 1) return yield* Effect.fail("planned")
    },
    { concurrency: 4 }
  )
  const handlers = Layer.mergeAll(
    Upsert.toLayer(({ id, value, variant }) =>
      Effect.asVoid(Effect.orDie(Ticks.schedule(id, value, schedules[id]!.options[variant]!)))
    ),
    Offer.toLayer((value) => Effect.asVoid(Edits.offer(value, { id: value.id, debounce })))
  )
  const sharding = { shardsPerGroup: 1, refreshAssignmentsInterval: 1000 }
  const node = { listen, seeds, data: "/data", log: { segmentBytes: 64 * 1024 } }
  return Layer.merge(tick, edit).pipe(
    Layer.provide(ClusterDistri.layer({ lease: leaseMs, sharding })),
    Layer.provide(Layer.effectDiscard(witness.watch)),
    Layer.provideMerge(CloudNode.layer(RpcGroup.make(Upsert, Offer), node)),
    Layer.provide([handlers, Layer.succeed(References.TracerEnabled, false)])
  )
}

const customer = Effect.fnUntraced(function* (
  { edits, schedules, upserts }: Plan,
  witness: Witness
) {
  const { call } = yield* Client
  const all = { concurrency: "unbounded" } as const
  const creations = Object.keys(schedules).map((id) => ({ atMs: 0, id, variant: 0, value: 0 }))
  const upserting = [...creations, ...upserts].map(({ atMs, ...upsert }) =>
    Effect.delay(surely(call(Upsert, upsert)), atMs)
  )
  // With a key, an attempt that seemed lost cannot come after a later offer.
  const offering = edits.map(({ id, offers }) =>
    Effect.forEach(offers, ({ pauseMs, ...rest }, number) =>
      Effect.delay(
        surely(call(Offer, { id, number, ...rest }, { idempotencyKey: `${id}-${number}` })),
        pauseMs
      )
    )
  )
  yield* Effect.all([...upserting, ...offering], all)
  const untilMs = witness.logMs + 1000
  for (let ms = 0; !witness.hasPassed(untilMs) && ms < patienceMs; ms += 250)
    yield* Effect.sleep(250)
  if (!witness.hasPassed(untilMs)) witness.problems.push("a schedule or a job has stopped")
  for (const { id, offers } of edits)
    if (witness.lastRun.get(id) !== offers.length - 1)
      witness.problems.push(`no run of ${id} follows its last offer`)
  witness.audit(untilMs)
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
    node: (node) =>
      Layer.unwrap(
        Effect.map(nowMs, (ms) => programOf(plan, witness, ms >= plan.deployAt[node.name]!, node))
      ),
    client: ({ nodes: seeds }) => Effect.provide(customer(plan, witness), Client.layer({ seeds })),
    check: [Sim.invariant("WF111", () => witness.problems[0])]
  })
  for (const { kind } of plan.faults) witness.count(`faults: ${kind}`)
  return { report, coverage: witness.coverage }
})
