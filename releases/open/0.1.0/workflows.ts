/** Lets a node finish what a killed node of `shared/flows.ts` has left, and starts it once more. */
import { Client, ListJobs, SteerRun } from "distri"
import { Effect } from "effect"
import { DurableDeferred } from "effect/workflow"
import * as assert from "node:assert/strict"
import { becomes, has, patiently, same, settled } from "../shared/assertions.ts"
import { call, onCloud, type Places } from "../shared/cloud.ts"
import { Approval, Begin, Box, far, Flow, type Kind, kinds, mailStep } from "../shared/flows.ts"
import { offerMail, recorded, runner, valueOf } from "../shared/flows.ts"
import { runReaches } from "../shared/runs.ts"

export interface LeftWork {
  readonly steps: ReadonlyArray<string>
  readonly executions: Record<Kind, string>
  /** Completes the deferred of the run `waiting`. */
  readonly token: DurableDeferred.Token
  /** The stored time of the cron job's next run. */
  readonly nextTick: string
  /** The outcome of `Begin`. */
  readonly begun: ReadonlyArray<string>
}

/** The other runs complete. */
const endStates: Partial<Record<Kind, string>> = {
  failed: "failed",
  undone: "failed",
  cancelled: "cancelled",
  dormant: "suspended"
}

const completing = kinds.filter((kind) => endStates[kind] === undefined)

const allSteps = ({ nextTick, steps }: LeftWork) => {
  const began = (kind: string) => valueOf(steps, `${kind} began`)
  return [
    ...steps,
    ...completing
      .filter((kind) => kind !== "finished")
      .map((kind) => `${kind} ended: ${began(kind)}`),
    `busy worked: ${began("busy")}`,
    `undone compensated: ${began("undone")}`,
    "waiting heard: yes",
    "signalled heard: early",
    ...["label", "got"].map((step) => `queued ${step}: label ${began("queued")}`),
    `child ended: ${began("parent")}`,
    `parent got: ${began("child")}`,
    `retried got: ${valueOf(steps, "retried attempt 2")}`,
    `later ran: ${far.toISOString()}`,
    ...["started", "sent"].map((message) => `message ${message}: handled`),
    ...["claimed", "pending", "offered", "delayed"].map(mailStep),
    `tick: ${nextTick}`
  ].toSorted()
}

const isNewTick = ({ nextTick }: LeftWork, step: string) =>
  step.startsWith("tick: ") && step > `tick: ${nextTick}`

const withoutNewTicks = (left: LeftWork) =>
  Effect.map(recorded, (steps) => steps.filter((step) => !isNewTick(left, step)))

const stateReaches = ({ executions }: LeftWork, kind: Kind, state: string) =>
  runReaches("Flow", kind, { id: executions[kind], state })

/** Only one run is signalled. The node has to find the rest by itself. */
const firstStart = Effect.fnUntraced(function* (left: LeftWork) {
  yield* DurableDeferred.succeed(Approval, { token: left.token, value: "yes" })
  const expected = allSteps(left)
  const isDone = (steps: ReadonlyArray<string>) => expected.every((step) => steps.includes(step))
  same("the steps", yield* settled(withoutNewTicks(left), isDone), expected)
  for (const kind of kinds) yield* stateReaches(left, kind, endStates[kind] ?? "completed")

  const newTicks = Effect.map(recorded, (steps) => steps.filter((step) => isNewTick(left, step)))
  const ticks = yield* settled(newTicks, ({ length }) => length > 0)
  assert.ok(ticks.length > 0, "the cron job has not gone on")
  same("the ticks", ticks, [...new Set(ticks)])
})

/** What is asked for again gets its stored answer, and does not run again. */
const secondStart = Effect.fnUntraced(function* (left: LeftWork) {
  const began = (kind: Kind) => valueOf(left.steps, `${kind} began`)
  for (const kind of completing) same(kind, yield* Flow.execute({ kind }), began(kind))
  for (const kind of ["undone", "failed"] as const)
    same(kind, yield* Effect.flip(Flow.execute({ kind })), began(kind))
  const answer = yield* (yield* Box.client)("box-1").Put({ message: "answered" })
  same("the answer", answer, valueOf(left.steps, "message answered"))
  const keyed = { ...patiently, idempotencyKey: "begin" }
  same("the outcome", yield* (yield* Client).call(Begin, undefined, keyed), left.begun)
  const steps = ["finished began", "finished ended"].map((name) => ({ kind: "activity", name }))
  yield* runReaches("Flow", "finished", { steps })

  yield* offerMail("done")
  const { jobs } = yield* call(ListJobs, { queue: "mails", state: "pending" })
  has("the pending jobs", jobs, [{ id: "never" }])
  // If the queue had taken the id `done` again, that job would run before this one.
  yield* offerMail("last")

  // A run that still sleeps can be cancelled, and is compensated with its stored result.
  yield* stateReaches(left, "dormant", "suspended")
  yield* call(SteerRun, { workflow: "Flow", id: "dormant", action: "cancel" })
  yield* stateReaches(left, "dormant", "cancelled")
  const added = [`dormant compensated: ${began("dormant")}`, mailStep("last")]
  yield* becomes("the steps", withoutNewTicks(left), [...allSteps(left), ...added].toSorted())
})

export const finishWork = Effect.fnUntraced(function* (
  key: string,
  places: Places,
  left: LeftWork
) {
  yield* onCloud(runner(key), places, firstStart(left))
  yield* onCloud(runner(key), places, secondStart(left))
})
