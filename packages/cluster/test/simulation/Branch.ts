/** The workflow whose body is a tree of `trees.ts`. */
import { db } from "@distri/core"
import { Effect, Schema } from "effect"
import { ClusterSchema } from "effect/cluster"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import type { WorkflowEngine, WorkflowInstance } from "effect/workflow/WorkflowEngine"
import { transact } from "../../src/index.ts"
import { Ledger, record } from "../ledger.ts"
import { runsOf, type Tree } from "./trees.ts"

export const Branch = Workflow.make("Branch", {
  payload: { id: Schema.String },
  error: Schema.String,
  idempotencyKey: ({ id }) => id
})

const signalOf = (step: string) => DurableDeferred.make(step, { error: Schema.String })

/** A planned signal may come after the end of its run. */
export const ignoreIfLate = <A, E, R>(signalling: Effect.Effect<A, E, R>) =>
  Effect.catchDefect(signalling, (defect) =>
    /has ended.*, so the signal/.test(String(defect)) ? Effect.void : Effect.die(defect)
  )

export const sendSignal = Effect.fnUntraced(function* (id: string, step: string, isVeto: boolean) {
  const signal = signalOf(step)
  const token = yield* DurableDeferred.tokenFromPayload(signal, {
    workflow: Branch,
    payload: { id }
  })
  yield* isVeto
    ? DurableDeferred.fail(signal, { token, error: step })
    : DurableDeferred.succeed(signal, { token, value: undefined })
}, ignoreIfLate)

interface Observer {
  /** An activity has its effect. Returns its result. */
  readonly executes: (step: string) => string
  /** The body has got a signal, or the end of a group. */
  readonly passes: (step: string) => void
}

type Body = Effect.Effect<unknown, string, any>

const write = (name: string) =>
  transact(name, function* () {
    yield* db(Ledger).add({ work: name, step: "done" })
  })

const undo = (work: string, name: string) =>
  transact(`${name}.undo`, function* () {
    const turn = yield* db(Ledger).count({ work })
    yield* db(Ledger).add({ work, step: `${1000 + turn} ${name}` })
  })

/** The compensated steps of a tree, in their order. `ledger` is the result of `readSteps`. */
export const undoneIn = (ledger: Record<string, ReadonlyArray<string>>, root: Tree) =>
  (ledger[`${root.name}.undo`] ?? []).map((entry) => entry.split(" ")[1]!)

const bodyOf = (root: Tree, run: Tree, observer: Observer) => {
  const undoable = ({ name }: Tree, effect: Body): Body =>
    Branch.withCompensation(effect, () => undo(`${root.name}.undo`, name))
  const passing = (tree: Tree, effect: Body) =>
    undoable(
      tree,
      Effect.map(effect, () => observer.passes(tree.name))
    )
  const all = ({ concurrency, parts }: Tree) => Effect.forEach(parts, play, { concurrency })

  const play = (tree: Tree): Body => {
    const { kind, ms, name, parts } = tree
    const work = ms === 0 ? Effect.void : Effect.sleep(ms)
    const error = Schema.String
    switch (kind) {
      case "call": {
        const execute = Effect.suspend(() => Effect.as(work, observer.executes(name)))
        return undoable(tree, Activity.make({ name, success: Schema.String, execute }))
      }
      case "write": {
        const activity = Activity.make({
          name,
          execute: Effect.andThen(work, record(name, "done"))
        })
        return undoable(tree, activity.annotate(ClusterSchema.WithTransaction, true))
      }
      case "block":
        return undoable(tree, write(name))
      case "check":
        return Effect.andThen(play({ ...tree, kind: "write" }), Effect.fail(name))
      case "paid":
        return passing(tree, DurableDeferred.await(signalOf(name)))
      case "veto":
        return DurableDeferred.await(signalOf(name))
      case "sleep":
        return DurableClock.sleep({
          name,
          duration: ms + 1,
          inMemoryThreshold: ms === 20 ? 100 : 0
        })
      case "refusal":
        return Activity.make({ name, error, execute: Effect.andThen(work, Effect.fail(name)) })
      case "slip":
        return Effect.fail(name)
      case "sequence":
        return Effect.forEach(parts, play)
      case "all":
        return all(tree)
      case "caught":
        return Effect.orElseSucceed(all(tree), () => undefined)
      case "group":
        return passing(tree, all(tree))
      case "race": {
        const effects = parts.map((part, index) => Effect.as(play(part), index))
        return DurableDeferred.raceAll({
          name,
          success: Schema.Int,
          error,
          effects: effects as [(typeof effects)[number]]
        })
      }
      case "child":
        return undoable(tree, Branch.execute({ id: name }))
    }
  }
  return Effect.asVoid(Effect.forEach(run.parts, play))
}

export const layerOf = (roots: ReadonlyArray<Tree>, observer: Observer) => {
  const bodies = new Map(
    roots.flatMap((root) =>
      runsOf(root).map((run) => [run.name, () => bodyOf(root, run, observer)])
    )
  )
  return Branch.toLayer(
    ({ id }) => bodies.get(id)!() as Effect.Effect<void, string, WorkflowEngine | WorkflowInstance>
  )
}
