/** Cancels, retries and deletes runs (WF18). */
import * as Envelope from "effect/cluster/Envelope"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Effect from "effect/Effect"
import { interruptSignal, racePrefix } from "../storage/effectInternals.ts"
import { compareIds, envelopeOf } from "../storage/envelopes.ts"
import * as Messages from "../entities/steerMessages.ts"
import { notFound, refuse } from "../storage/lookups.ts"
import { hasEnded } from "./envelopes.ts"
import type { Parts } from "./listRuns.ts"
import { type RunTable, stateOf, type WithRun } from "./runTable.ts"
import { stepOf } from "./steps.ts"

const nameOf = ({ executionId, workflow }: WithRun) => `the run ${executionId} of ${workflow}`

export const make = Effect.fnUntraced(function* (parts: Parts) {
  const { messages } = parts
  const { redeliver } = yield* Messages.make(parts)
  const redeliverHeld = ({ held }: WithRun) => redeliver([...(held?.keys() ?? [])])

  const cancel = Effect.fnUntraced(function* (entry: WithRun) {
    const state = stateOf(entry)
    if (state === "cancelled") return
    if (hasEnded(state)) return yield* refuse(`${nameOf(entry)} has ${state} already`)
    const id = yield* sendInterrupt(parts, entry)
    if (state !== "set-aside") return
    // A replay that knows of the interrupt starts only compensations, and so not the step that ended its process.
    const seen = yield* Effect.timeoutOption(messages.awaitEnd(id), "5 seconds")
    if (seen._tag === "None")
      return yield* refuse(
        `no node has taken the cancellation of ${nameOf(entry)} yet; cancel it again`
      )
    yield* redeliverHeld(entry)
  })

  const retry = Effect.fnUntraced(function* (entry: WithRun) {
    const { lastReply, requestId, state } = entry.run
    if (state === "completed" || state === "cancelled" || stateOf(entry) === "running")
      return yield* refuse(
        `${nameOf(entry)} is ${state}, and only a held, suspended or failed run can be retried${state === "running" ? "" : "; delete it, and start it again"}`
      )
    if (state === "failed") {
      yield* checkParents(parts, entry)
      yield* forgetLastFailures(parts, entry)
    }
    yield* redeliverHeld(entry)
    if (lastReply !== undefined)
      yield* messages.storage.clearReplies(Snowflake.Snowflake(requestId), {
        expectedReplyId: Snowflake.Snowflake(lastReply)
      })
  })

  return { cancel, retry, delete: (entry: WithRun) => deleteRun(parts, entry) }
})

/** Stores what `Workflow.interrupt` does, which needs the workflow's definition. Returns the request's id. */
const sendInterrupt = Effect.fnUntraced(function* (
  { messages, nextId, reads }: Parts,
  entry: WithRun
) {
  const [run] = yield* reads.getRequests([entry.run.requestId])
  if (run === undefined) return yield* notFound(`${nameOf(entry).slice("the ".length)} any more`)
  const { address } = envelopeOf(run)
  const tag = "deferred"
  const requestId = String(yield* nextId)
  const payload = { name: interruptSignal, exit: { _tag: "Success", value: null } }
  const envelope = { _tag: "Request", requestId, address, tag, payload, headers: {} } as const
  const key = Envelope.primaryKeyByAddress({ address: address as never, tag, id: interruptSignal })
  const saved = yield* messages.saveRequest(envelope, key, null)
  return saved._tag === "Duplicate" ? String(saved.originalId) : requestId
})

/** A parent that has acted on the failure would take another path in its next replay, or has undone its steps. */
const checkParents = Effect.fnUntraced(function* ({ requests, runs }: Parts, entry: WithRun) {
  const table = yield* runs.current
  const parents = entry.parents.flatMap((entity) => table.get(entity) ?? [])
  for (const parent of parents.filter(({ run }) => run.state !== "completed")) {
    const all = (yield* requests.of([parent])).get(parent.entity) ?? []
    const hasGoneOn = all.some(
      ({ document }) =>
        compareIds(document._id, entry.run.lastReply!) > 0 &&
        (stepOf(document, undefined)?.kind ?? "signal") !== "signal"
    )
    if (hasGoneOn)
      return yield* refuse(
        `${nameOf(parent)} has gone on since its child failed, and may have acted on that; start the child anew with another key`
      )
  }
})

/** Deletes the failed activities after which no step began, so that a replay runs them again. */
const forgetLastFailures = Effect.fnUntraced(function* (
  { reads, requests }: Parts,
  entry: WithRun
) {
  const all = (yield* requests.of([entry])).get(entry.entity) ?? []
  const replies = yield* reads.lastRepliesOf(all.map(({ document }) => document))
  const steps = all.flatMap((found) => {
    const step = stepOf(found.document, replies.get(found.document._id))
    return step === undefined || (step.kind === "signal" && !step.name.startsWith(racePrefix))
      ? []
      : [{ found, ...step }]
  })
  const cure = "to run it anew, delete it and start it again"
  if (steps.some(({ kind }) => kind === "compensation"))
    return yield* refuse(
      `${nameOf(entry)} has undone its steps, so it cannot go on after them; ${cure}`
    )
  if (all.some(({ document }) => document.run === undefined))
    return yield* refuse(
      `${nameOf(entry)} is of an earlier release of Distri, which did not record compensations; ${cure}`
    )
  const lastId =
    steps
      .filter(({ kind }) => kind !== "signal")
      .map(({ found }) => found.document._id)
      .toSorted(compareIds)
      .at(-1) ?? ""
  const failures = steps.filter(
    ({ found, state }) =>
      state === "failed" && compareIds(found.document.lastReply ?? "", lastId) > 0
  )
  yield* requests.deleteRequests(failures.map(({ found }) => found))
})

const deleteRun = Effect.fnUntraced(function* ({ requests, runs }: Parts, entry: WithRun) {
  const state = stateOf(entry)
  if (state === "running" || state === "suspended")
    return yield* refuse(`${nameOf(entry)} is ${state}; cancel it first`)
  const table = yield* runs.current
  const parent = openParentOf(table, entry, new Set())
  if (parent !== undefined)
    return yield* refuse(
      `${nameOf(parent)} has not ended, and would start ${nameOf(entry)} again; cancel it first`
    )
  // A set that grows while it is walked.
  const family = new Set([entry.entity])
  const byParent = table.children
  for (const each of family)
    for (const child of byParent.get(each) ?? [])
      if (hasEnded(child.run.state) && !openParentOf(table, child, family)) family.add(child.entity)
  const children = [...family].slice(1).flatMap((each) => table.get(each) ?? [])
  if ((yield* requests.deleteRuns([entry])) === 0)
    return yield* refuse(`${nameOf(entry)} has just changed; look at it again`)
  yield* requests.deleteRuns(children)
})

const openParentOf = (table: RunTable, { parents }: WithRun, ignored: ReadonlySet<string>) =>
  parents
    .flatMap((entity) => (ignored.has(entity) ? [] : (table.get(entity) ?? [])))
    .find(({ run }) => !hasEnded(run.state))
