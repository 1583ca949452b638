/** Turns a run and its journal into what an operator sees. */
import type * as Work from "@distri/features/admin/services/Work"
import * as JsonMarks from "@distri/rpc/codec/json/jsonMarks"
import { Masker } from "@distri/features/monitoring/failures/Masker"
import * as Effect from "effect/Effect"
import { retryPrefix, sleepPrefix } from "../storage/effectInternals.ts"
import { asText, dateOf } from "../storage/envelopes.ts"
import { endOfTime } from "../storage/sweep.ts"
import { type Exit, type Outcome, outcomeOfExit } from "./outcomes.ts"
import type { Definition } from "./replay.ts"
import * as Store from "./store.ts"
import { secretsOfStep } from "../storage/values.ts"

type Run = Store.Run

const stepsMax = 1000

/** Whether the entry is a step of the workflow, and not the engine's own. */
export const isStep = (step: Store.Step): step is Store.Step & Pick<Work.Step, "kind"> =>
  step.kind !== "text" && step.kind !== "job" && !step.name.startsWith(retryPrefix)

type Texts = Partial<Pick<Work.RunDetail, "cause" | "payload" | "result" | "steps">>

/** The journal stays exact, since the program reads it back (WF93). */
export const masked = <A extends Texts>(shown: A, masker: Masker): A => ({
  ...shown,
  ...(shown.cause && { cause: masker.text(shown.cause) }),
  ...(shown.payload && { payload: masker.text(shown.payload) }),
  ...(shown.result && { result: masker.text(shown.result) }),
  ...(shown.steps && { steps: shown.steps.map((step) => masked(step, masker)) })
})

/** Only the schema of the workflow tells which values are `Redacted`. */
const readRun = Effect.fnUntraced(function* (
  store: Store.Store,
  run: Run,
  definition?: Definition
) {
  const payload = run.isShrunk ? undefined : yield* store.textOf(run, "payload")
  const [masker, schema] = [new Masker(), definition?.workflow.payloadSchema]
  const shown: Work.Run = {
    workflow: run.workflow,
    id: run.id,
    state: run.state as Work.RunState,
    payload: payload === undefined ? "" : asText(JsonMarks.parse(payload), masker, schema),
    startedAt: dateOf(run.startedAt),
    ...(run.ended !== undefined && { endedAt: dateOf(run.at) }),
    ...(run.cause !== undefined && { cause: run.cause }),
    ...(run.isDefect === true && { isDefect: true }),
    ...(run.isShrunk && { isShrunk: true })
  }
  return { shown, masker }
})

export const showRun = (store: Store.Store, run: Run, definition?: Definition) =>
  Effect.map(readRun(store, run, definition), ({ masker, shown }) => masked(shown, masker))

/** How a step stands, and when it has ended or will. `child`: the run that it has started. */
const progressOf = (
  run: Run,
  { endedAt, exit, kind, startedAt }: Store.Step,
  child: Run | undefined
): Outcome & { readonly endMs: number | undefined } => {
  if (child !== undefined)
    return {
      state: child.state as Work.RunState,
      endMs: child.ended === undefined ? undefined : child.at
    }
  if (exit === undefined)
    return {
      state: kind === "sleep" && endedAt! <= run.now ? "completed" : "suspended",
      endMs: endedAt
    }
  return {
    ...outcomeOfExit(JsonMarks.parse(exit) as Exit),
    endMs: kind === "signal" ? startedAt : endedAt
  }
}

/** A run that executes may have got a signal, and not yet stored that. */
const isUnreceived = ({ isShrunk, received = [], state }: Run, { _id, isTracked }: Store.Step) =>
  isTracked === true &&
  !isShrunk &&
  state !== "running" &&
  received.length < Store.rememberedMax &&
  !received.includes(Store.shortId(_id))

const unreceived = { state: "waiting", cause: "the body has not received this signal" } as const

const showStep = Effect.fnUntraced(function* (store: Store.Store, run: Run, step: Store.Step) {
  if (!isStep(step)) return []
  const child = step.child === undefined ? undefined : (yield* store.getRun(step.child))?.document
  if (step.kind === "child" && child === undefined) return []
  const { cause, endMs, state, value } = progressOf(run, step, child)
  const isSleep = step.name.startsWith(sleepPrefix)
  const shown: Work.Step = {
    kind: isSleep ? "sleep" : step.kind,
    name: isSleep ? step.name.slice(sleepPrefix.length) : step.name,
    attempt: step.attempt ?? 1,
    state,
    startedAt: dateOf(step.startedAt),
    ...(endMs !== undefined && { endedAt: dateOf(Math.min(endMs, endOfTime)) }),
    ...(JsonMarks.withoutMarks(value ?? null) !== null && { result: asText(value) }),
    ...(cause !== undefined && { cause }),
    ...(isUnreceived(run, step) && unreceived)
  }
  return [shown]
})

/** The signals that a suspended run waits for. Its sleeps are steps already. */
const awaitedBy = ({ awaits = [] }: Pick<Run, "awaits">, sinceMs: number) =>
  awaits
    .filter((name) => !name.startsWith(sleepPrefix))
    .map((name): Work.Step => ({
      kind: "signal",
      name,
      attempt: 1,
      state: "suspended",
      startedAt: dateOf(sinceMs)
    }))

export const describeRun = Effect.fnUntraced(function* (
  store: Store.Store,
  run: Run,
  definition?: Definition
) {
  const journal = (yield* store.journalOf(run._id)).toSorted(
    (one, other) => one.document.from - other.document.from || one.rev - other.rev
  )
  const stored = yield* Effect.forEach(journal, ({ document }) => showStep(store, run, document), {
    concurrency: 100
  })
  const steps = [...stored.flat(), ...awaitedBy(run, run.now)]
  const text = run.state === "completed" ? yield* store.textOf(run, "result") : undefined
  const result = text && outcomeOfExit((JsonMarks.parse(text) as { exit: Exit }).exit)
  const { masker, shown } = yield* readRun(store, run, definition)
  const detail: Work.RunDetail = {
    ...shown,
    ...(result && { result: asText(result.value, masker, definition?.workflow.successSchema) }),
    steps: steps.slice(-stepsMax),
    stepCount: steps.length
  }
  for (const { document } of journal.toReversed()) masker.add(secretsOfStep(document))
  return masked(detail, masker)
})
