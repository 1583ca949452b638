/**
 * Effect's `WorkflowEngine` on Distri's database. A run of n steps is n + 2 writes: its start, the result of each
 * step, and its end. `store.ts` has the stored form, and `scheduler.ts` decides which node executes a run.
 */
import { Database } from "@distri/database/node/Database"
import { witnessed } from "@distri/functions/node/Inspection"
import { withoutSpan } from "@distri/rpc/wire/Tracing"
import type { SingleOperation } from "@distri/store/command/Command"
import { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { flow } from "effect/Function"
import * as Option from "effect/Option"
import * as Record from "effect/Record"
import { Supervisor } from "effect/Supervisor"
import type * as Workflow from "effect/workflow/Workflow"
import * as WorkflowEngine from "effect/workflow/WorkflowEngine"
import { retryTransient } from "../storage/collections.ts"
import { entityOfRun } from "../storage/envelopes.ts"
import type { CheckQuota } from "../storage/quota.ts"
import type { Ownership } from "../leases/runnerStorage.ts"
import * as Activities from "./activities.ts"
import { makeWrite, orDie } from "./callers.ts"
import { inEngine } from "./determinism.ts"
import { refuseIfRaced } from "./races.ts"
import type { Scheduler } from "./scheduler.ts"
import { expand } from "./shrunk.ts"
import * as Signals from "./signals.ts"
import * as Starts from "./starts.ts"
import { inPlace } from "./steps.ts"
import * as Store from "./store.ts"
import * as Waits from "./waits.ts"

export interface Options {
  readonly store: Store.Store
  readonly scheduler: Scheduler
  readonly ownership: Ownership
  readonly checkQuota: CheckQuota
  readonly shardGroups: ReadonlyArray<string>
}

type Call = (...args: Array<unknown>) => Effect.Effect<unknown>
type Engine = WorkflowEngine.WorkflowEngine["Service"]

export const make = Effect.fnUntraced(function* (options: Options) {
  const { scheduler, store } = options
  const { documents } = yield* Database
  const { getShardId } = yield* Sharding
  const write = yield* makeWrite(scheduler.commit)
  const parts = { ...options, getShardId, write, version: scheduler.version }
  const steer =
    (operationsOf: (run: string) => ReadonlyArray<SingleOperation>) =>
    ({ _tag }: Workflow.Any, executionId: string) =>
      orDie(retryTransient(write(operationsOf(entityOfRun(_tag, executionId)))))
  const cancel = (how: "safe" | "now") =>
    witnessed(
      "db",
      "WorkflowEngine.interrupt",
      steer((run) => Store.cancellationOf(run, how))
    )

  const members = {
    poll: Effect.fnUntraced(function* (workflow: Workflow.Any, executionId: string) {
      const read = documents.get(Store.runs, entityOfRun(workflow._tag, executionId))
      const found = Option.getOrUndefined(yield* orDie(retryTransient(read)))
      const run = found && expand(found.document)
      if (run?.ended === undefined && run?.state !== "suspended") return Option.none()
      return Option.some(yield* Starts.resultOrDie(store, workflow, run))
    }),
    interrupt: cancel("safe"),
    interruptUnsafe: cancel("now"),
    resume: steer(Store.resumptionOf),
    activityExecute: Activities.make(parts),
    ...withSpans(
      witnessed("db", "WorkflowEngine.deferredDone", Signals.make(parts)),
      Waits.make(parts)
    )
  }
  const start = witnessed(
    "db",
    "WorkflowEngine.execute",
    (...args: Parameters<WorkflowEngine.Encoded["execute"]>) => Starts.execute(parts, ...args)
  )
  // The members above code their values themselves, to tell one that they cannot read from a defect (WF12).
  // `makeUnsafe` gets only the members that its `execute` and `register` call. The cast hides a missing member.
  const { execute, register } = WorkflowEngine.makeUnsafe({
    // Effect calls this for the children of a cancelled run. `execution.ts` has cancelled those (WF61).
    interrupt: (_workflow, _executionId) => Effect.void,
    register: (workflow, body) =>
      Effect.flatMap(Effect.context<never>(), (context) => {
        const own = Context.add(withoutSpan(context), WorkflowEngine.WorkflowEngine, engine)
        const [fork, supervisor] = [Effect.runForkWith(own), Context.get(own, Supervisor)]
        return scheduler.register({ workflow, body: body as never, fork, supervisor })
      }),
    execute: (workflow, given) => start(workflow, given)
  } as WorkflowEngine.Encoded)
  const calls = { ...members, execute } as unknown as Record<string, Call>
  const engine = {
    ...Record.map(calls, (call) => flow(call, inEngine)),
    register
  } as unknown as Engine
  return engine
})

const span = (member: keyof Engine, name: string, executionId: string) =>
  Effect.withSpan(
    `WorkflowEngine.${member}`,
    { attributes: { name, executionId } },
    { captureStackTrace: false }
  )

/** The spans that every engine of Effect has. */
const withSpans = (
  deferredDone: ReturnType<typeof Signals.make>,
  waits: ReturnType<typeof Waits.make>
): typeof waits & { readonly deferredDone: typeof deferredDone } => ({
  deferredDone: (deferred, signal) =>
    span("deferredDone", signal.deferredName, signal.executionId)(deferredDone(deferred, signal)),
  deferredResult: (deferred) =>
    inPlace(({ replay }) =>
      span(
        "deferredResult",
        deferred.name,
        replay.run.id
      )(refuseIfRaced("signal", deferred.name, waits.deferredResult(deferred)))
    ),
  scheduleClock: (workflow, given) =>
    inPlace(({ replay }) =>
      span("scheduleClock", given.clock.name, replay.run.id)(waits.scheduleClock(workflow, given))
    )
})
