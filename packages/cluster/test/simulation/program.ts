/** One workflow that does what its payload says, and the services by which a client steers it. */
import { CloudNode, type CloudNodeOptions, db, Mutation, Service } from "@distri/core"
import { Cause, Clock, Effect, Exit, Layer, Option, References, Schema } from "effect"
import { ClusterSchema } from "effect/cluster"
import { RpcGroup } from "effect/rpc"
import { Activity, DurableClock, DurableDeferred, DurableQueue, Workflow } from "effect/workflow"
import { ClusterDistri, Queue, transact } from "../../src/index.ts"
import { Ledger, record } from "../ledger.ts"
import { Branch, ignoreIfLate, layerOf, sendSignal } from "./Branch.ts"
import { childOf, Errand, leaseMs, type Plan, Script, type Step, stepName } from "./plan.ts"
import type { Witness } from "./Witness.ts"

/** The values of its steps, joined. */
const Values = Schema.String
const Play = Workflow.make("Play", {
  payload: Script,
  success: Values,
  error: Values,
  idempotencyKey: ({ id }) => id
})

const Jobs = DurableQueue.make({
  name: "jobs",
  payload: { name: Schema.String, workMs: Schema.Int },
  success: Schema.String,
  idempotencyKey: ({ name }) => name
})

class Errands extends Queue.make("errands", Errand) {}

const signalOf = (step: string) => DurableDeferred.make(step, { success: Schema.String })

export const Outcome = Schema.Struct({
  state: Schema.Literals(["open", "completed", "failed", "cancelled", "died"]),
  text: Schema.String
})
export type Outcome = typeof Outcome.Type

const ofRun = { payload: Script, repeat: "keyed" } as const
export class StartInMutation extends Mutation.make("StartInMutation", { payload: Script }) {}
export class Offer extends Mutation.make("Offer", { payload: Errand }) {}
export class Start extends Service.make("Start", ofRun) {}
export class Cancel extends Service.make("Cancel", ofRun) {}
export class Poll extends Service.make("Poll", { ...ofRun, success: Outcome }) {}
export class Await extends Service.make("Await", { ...ofRun, success: Outcome, waits: true }) {}
export class Signal extends Service.make("Signal", {
  payload: Schema.Struct({ script: Script, step: Schema.String }),
  repeat: "keyed"
}) {}

const ofTree = { payload: Schema.String, repeat: "keyed" } as const
export class StartTree extends Service.make("StartTree", ofTree) {}
export class CancelTree extends Service.make("CancelTree", ofTree) {}
export class PollTree extends Service.make("PollTree", { ...ofTree, success: Outcome }) {}
export class SignalTree extends Service.make("SignalTree", {
  payload: Schema.Struct({ id: Schema.String, step: Schema.String, isVeto: Schema.Boolean }),
  repeat: "keyed"
}) {}

const outcomeOf = (exit: Exit.Exit<string | void, string>): Outcome => {
  if (Exit.isSuccess(exit)) return { state: "completed", text: exit.value ?? "" }
  if (Cause.hasInterruptsOnly(exit.cause)) return { state: "cancelled", text: "" }
  if (Cause.hasDies(exit.cause)) return { state: "died", text: Cause.pretty(exit.cause) }
  return { state: "failed", text: String(Cause.squash(exit.cause)) }
}

const outcomeOfPoll = (polled: Option.Option<Workflow.Result<string | void, string>>): Outcome => {
  const result = Option.getOrUndefined(polled)
  return result?._tag === "Complete" ? outcomeOf(result.exit) : { state: "open", text: "" }
}

const treeHandlers = Layer.mergeAll(
  StartTree.toLayer((id) =>
    ClusterDistri.provide(Effect.asVoid(Branch.execute({ id }, { discard: true })))
  ),
  CancelTree.toLayer((id) =>
    ClusterDistri.provide(
      Effect.flatMap(Branch.executionId({ id }), (run) => Branch.interrupt(run))
    )
  ),
  PollTree.toLayer((id) =>
    Effect.flatMap(Branch.executionId({ id }), (run) => Branch.poll(run)).pipe(
      Effect.map(outcomeOfPoll),
      ClusterDistri.provide
    )
  ),
  SignalTree.toLayer(({ id, isVeto, step }) => ClusterDistri.provide(sendSignal(id, step, isVeto)))
)

const handlers = Layer.mergeAll(
  treeHandlers,
  StartInMutation.toLayer((script) => Effect.asVoid(ClusterDistri.start(Play, script))),
  Offer.toLayer((errand) => Effect.asVoid(Errands.offer(errand, { key: errand.key }))),
  Start.toLayer((script) =>
    ClusterDistri.provide(Effect.asVoid(Play.execute(script, { discard: true })))
  ),
  Cancel.toLayer((script) =>
    ClusterDistri.provide(Effect.flatMap(Play.executionId(script), (id) => Play.interrupt(id)))
  ),
  Poll.toLayer((script) =>
    Effect.flatMap(Play.executionId(script), (id) => Play.poll(id)).pipe(
      Effect.map(outcomeOfPoll),
      ClusterDistri.provide
    )
  ),
  Await.toLayer((script) =>
    ClusterDistri.provide(
      Effect.map(Effect.result(Play.execute(script)), (result) =>
        outcomeOf(
          result._tag === "Success" ? Exit.succeed(result.success) : Exit.fail(result.failure)
        )
      )
    )
  ),
  Signal.toLayer(({ script: payload, step }) =>
    DurableDeferred.tokenFromPayload(signalOf(step), { workflow: Play, payload }).pipe(
      Effect.flatMap((token) =>
        DurableDeferred.succeed(signalOf(step), { token, value: "signal" })
      ),
      ignoreIfLate,
      ClusterDistri.provide
    )
  )
)

const signal = (name: string) => DurableDeferred.await(signalOf(name))
const pause = (ms: number) => (ms === 0 ? Effect.void : Effect.sleep(ms))

/** Writes the token that `execute` returns into the ledger. */
const block = (name: string, execute: () => string) =>
  transact(
    name,
    function* () {
      const token = execute()
      yield* db(Ledger).add({ work: name, step: token })
      return token
    },
    { success: Schema.String }
  )

const undoable =
  <R>(perform: (name: string, step: Step) => Effect.Effect<string, never, R>) =>
  (name: string, step: Step) =>
    Play.withCompensation(perform(name, step), () =>
      Effect.asVoid(perform(`${name}.undo`, { ...step, workMs: step.workMs / 5 }))
    )

const stepsOf = (witness: Witness) => {
  const work = (name: string, workMs: number) =>
    Effect.suspend(() => Effect.as(pause(workMs), witness.executes(name)))
  const activity = (name: string, { workMs }: Step) =>
    Activity.make({ name, success: Schema.String, execute: work(name, workMs) })
  const write = (name: string, { workMs }: Step) =>
    Activity.make({
      name,
      success: Schema.String,
      execute: Effect.tap(work(name, workMs), (token) => record(name, token))
    }).annotate(ClusterSchema.WithTransaction, true)
  // A block takes no time. The pause before it lets the run lose its owner.
  const lateBlock = (name: string, { workMs }: Step) =>
    Effect.andThen(
      Effect.suspend(() => pause(witness.stored.has(name) ? 0 : workMs)),
      block(name, () => witness.executes(name))
    )
  const sleep = Effect.fnUntraced(function* (name: string, { sleepMs }: Step) {
    // Not the time that the journal stores for the body.
    const clock = yield* Clock.Clock
    witness.fallsAsleep(name, clock.currentTimeMillisUnsafe())
    yield* DurableClock.sleep({ name, duration: sleepMs, inMemoryThreshold: 0 })
    witness.wakes(name, clock.currentTimeMillisUnsafe(), sleepMs)
    return "slept"
  })
  const againstSleep =
    <R>(rival: (name: string, step: Step) => Effect.Effect<string, never, R>) =>
    (name: string, step: Step) =>
      DurableDeferred.raceAll({
        name: `${name}.race`,
        success: Schema.String,
        error: Schema.Never,
        effects: [rival(name, step), sleep(name, step)]
      })
  return {
    activity,
    write: undoable(write),
    block: undoable(lateBlock),
    sleep,
    signal,
    job: (name: string, { workMs }: Step) => DurableQueue.process(Jobs, { name, workMs }),
    child: (name: string, step: Step) => Play.execute(childOf(name, step)),
    pair: (name: string, step: Step) =>
      Effect.map(
        Effect.all([activity(name, step), sleep(name, step)], { concurrency: 2 }),
        ([token]) => token
      ),
    race: againstSleep(activity),
    deadline: againstSleep(signal)
  }
}

const workflow = (witness: Witness) => {
  const steps = stepsOf(witness)
  return Play.toLayer(
    Effect.fnUntraced(function* (script) {
      witness.reached.add(script.id)
      const values: Array<string> = []
      for (const [index, step] of script.steps.entries()) {
        const name = stepName(script, index)
        const value = yield* steps[step.kind](name, step)
        witness.gave(name, value)
        values.push(value)
      }
      if (script.ending === "waits") yield* signal("never")
      if (script.ending === "fails") return yield* Effect.fail(values.join())
      return values.join()
    })
  )
}

const worker = (witness: Witness) =>
  DurableQueue.worker(
    Jobs,
    ({ name, workMs }) =>
      Effect.andThen(
        pause(workMs),
        block(name, () => witness.executes(name))
      ),
    { concurrency: 2 }
  )

/** Each errand writes its turn, and how many of its key have written before it. */
const errands = Errands.consume(
  function* ({ key, turn, workMs }) {
    yield* pause(workMs)
    yield* transact(function* () {
      const earlier = yield* db(Ledger).count({ work: key })
      yield* db(Ledger).add({ work: key, step: `${turn} after ${earlier}` })
    })
  },
  { concurrency: 2 }
)

/** Few shards and rare polls keep a seed cheap. */
const sharding = {
  shardsPerGroup: 3,
  refreshAssignmentsInterval: 500,
  entityReplyPollInterval: 100
}

const Api = RpcGroup.make(StartInMutation, Offer, Start, Cancel, Poll, Await, Signal).add(
  StartTree,
  CancelTree,
  PollTree,
  SignalTree
)

export const layer = (node: CloudNodeOptions, { trees }: Plan, witness: Witness) =>
  Layer.mergeAll(
    workflow(witness),
    layerOf(
      trees.map(({ tree }) => tree),
      witness
    ),
    worker(witness),
    errands
  ).pipe(
    Layer.provide(ClusterDistri.layer({ lease: leaseMs, sharding })),
    Layer.provide(Layer.effectDiscard(witness.watch)),
    Layer.provideMerge(CloudNode.layer(Api, { ...node, collections: [Ledger] })),
    Layer.provide(handlers),
    Layer.provide(Layer.succeed(References.TracerEnabled, false))
  )
