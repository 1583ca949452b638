/** Cancels, retries and deletes runs, and retries and deletes held messages (WF18). */
import { Database } from "@distri/core/database/node/Database"
import * as Envelope from "effect/cluster/Envelope"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Effect from "effect/Effect"
import { ignoreObsolete } from "../collections.ts"
import { envelopeOf, hasEnded, interruptSignal, isOfWorkflow, racePrefix } from "../envelopes.ts"
import { type RunTable, stateOf, type WithRun } from "../runTable.ts"
import { stepOf } from "../steps.ts"
import { troubleFields, updateOf } from "../requestUpdates.ts"
import { compareIds } from "./listRuns.ts"
import { notFound, type Parts, refuse } from "./parts.ts"

const nameOf = ({ executionId, workflow }: WithRun) => `the run ${executionId} of ${workflow}`

export const make = Effect.fnUntraced(function* (parts: Parts) {
  const { documents } = yield* Database
  const { deletion, messages, reads } = parts

  const redeliver = Effect.fnUntraced(function* (ids: ReadonlyArray<string>) {
    const changes = { inc: { retries: 1 }, unset: troubleFields, if: { isPending: true } }
    for (const found of yield* reads.findRequests(ids))
      yield* ignoreObsolete(documents.execute(updateOf(found, changes)))
  })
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

  const steerMessage = Effect.fnUntraced(function* (id: string, action: "retry" | "delete") {
    const [found] = yield* reads.findRequests([id])
    if (found === undefined) return yield* notFound(`message ${JSON.stringify(id)}`)
    const { entityType, held } = found.document
    if (isOfWorkflow(entityType))
      return yield* refuse(`the message ${id} is part of a run; steer that run`)
    if (held === undefined)
      return yield* refuse(`the message ${id} is neither waiting nor set aside`)
    if (action === "retry") return yield* redeliver([id])
    if ((yield* deletion.deleteRequests([found])) === 0)
      return yield* refuse(`the message ${id} has just changed; look at it again`)
  })

  return { steerMessage, cancel, retry, delete: (entry: WithRun) => deleteRun(parts, entry) }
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
const checkParents = Effect.fnUntraced(function* ({ deletion, runs }: Parts, entry: WithRun) {
  const table = yield* runs.current
  const parents = entry.parents.flatMap((entity) => table.get(entity) ?? [])
  for (const parent of parents.filter(({ run }) => run.state !== "completed")) {
    const all = (yield* deletion.requestsOf([parent])).get(parent.entity) ?? []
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
  { deletion, reads }: Parts,
  entry: WithRun
) {
  const all = (yield* deletion.requestsOf([entry])).get(entry.entity) ?? []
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
  yield* deletion.deleteRequests(failures.map(({ found }) => found))
})

const deleteRun = Effect.fnUntraced(function* ({ deletion, runs }: Parts, entry: WithRun) {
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
  if ((yield* deletion.deleteRuns([entry])) === 0)
    return yield* refuse(`${nameOf(entry)} has just changed; look at it again`)
  yield* deletion.deleteRuns(children)
})

const openParentOf = (table: RunTable, { parents }: WithRun, ignored: ReadonlySet<string>) =>
  parents
    .flatMap((entity) => (ignored.has(entity) ? [] : (table.get(entity) ?? [])))
    .find(({ run }) => !hasEnded(run.state))
