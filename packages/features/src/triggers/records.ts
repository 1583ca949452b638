/**
 * Brings triggers into force, and lifts them, as nodes come and go (TG9). Every node that declares a trigger or sees
 * one in force takes part, because the leader may know nothing of it.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Base from "@distri/store/state/Base"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { triggersCollection as collection } from "@distri/database/node/replica/systemCollections"
import { findStoredExpiry } from "@distri/database/node/triggers/triggerGate"
import * as Records from "@distri/database/node/triggers/triggerRecords"
import { changeOf, isAlike, type Voice } from "@distri/database/node/pure/TriggersInForce"
import * as Host from "@distri/functions/Host"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import { CurrentStart } from "@distri/rpc/base/StartProgress"
import type { Triggers } from "@distri/database/node/triggers/triggers"
import { makeMayMissNodes, meetingMs } from "../node/runningNodes.ts"
import * as Survey from "../node/Survey.ts"
import { ListTriggers } from "./TriggerServices.ts"

const { inForce, quote, recordsIn, withRecord } = Records

/** A node that lacks a trigger in force waits for its first decision, which may let it write. */
export const maintain = Effect.fnUntraced(function* (
  node: NodeId,
  host: FunctionHost,
  isComputeOnly: boolean
) {
  const hasDecided = Latch.makeUnsafe()
  const fork = Effect.runForkWith(
    yield* Effect.context<Effect.Services<ReturnType<typeof watch>>>()
  )
  const [scope, { triggers }] = [yield* Effect.scope, host]
  let isWatching = false
  // Also for a node that has missed the records at its start. So one without triggers need not look at each state.
  triggers.onLacking = () => {
    if (isWatching) return
    isWatching = true
    fork(Effect.forkIn(watch(node, isComputeOnly, hasDecided), scope))
  }
  const state = host.current()
  const recorded = triggers.hasRecords(state) ? withRecord(state) : []
  if (triggers.all.length + recorded.length > 0) triggers.onLacking()
  const concerned = recorded.filter((id) => !isComputeOnly || triggers.lists(id))
  if (concerned.every((id) => triggers.lacking(id, inForce(state, id)!).length === 0)) return
  const doing = "checks whether another node still declares the triggers that it lacks"
  ;(yield* CurrentStart).stage = Effect.succeed({ doing, isWork: false })
  yield* Effect.timeoutOption(hasDecided.await, meetingMs + 2000)
})

const watch = Effect.fnUntraced(function* (
  node: NodeId,
  isComputeOnly: boolean,
  hasDecided: Latch.Latch
) {
  const host = yield* Host.make(node)
  const { triggers } = host
  const hasChanged = Latch.makeUnsafe()
  let records: unknown
  host.onState((state) => {
    if (records !== recordsIn(state)) hasChanged.openUnsafe()
    records = recordsIn(state)
  })
  /** The collections that may have had a write without this node's triggers. */
  const unseen = new Set(triggers.sources.filter((id) => hasDocuments(host.current(), id)))
  const survey = yield* makeSurvey(node, triggers)
  // A new cloud need not wait for compute-only nodes. One that it misses only has to redirect.
  const isNew = !host.isExternal && recordsIn(host.current()) === undefined && unseen.size === 0
  const mayMissNodes = yield* makeMayMissNodes(host, isNew)
  let said: ReadonlyArray<string> = []
  const report = makeReport(host, unseen)
  /** Returns whether only a change can lead to another decision. */
  const decide = Effect.gen(function* () {
    const state = yield* host.latest
    // A compute-only node may run a smaller program.
    const ids = [...new Set([...triggers.sources, ...withRecord(state)])].filter(
      (id) => !isComputeOnly || triggers.lists(id)
    )
    if (ids.length === 0) return true
    if (yield* mayMissNodes) return false
    const { isComplete, voicesOn } = yield* survey
    const warnings: Array<string> = []
    for (const id of ids) {
      const [own, voices] = [triggers.declaredFor(id), voicesOn(id)]
      const expiry = findStoredExpiry(state, id, own)
      if (expiry !== undefined) warnings.push(expiry)
      if (voices.some(({ declared }) => declared && declared.length < own.length)) unseen.add(id)
      yield* update(host, state, id, voices)
    }
    for (const line of warnings) if (!said.includes(line)) yield* Effect.logWarning(line)
    said = warnings
    return isComplete
  })
  const decideAndReport = Effect.tap(
    Effect.orElseSucceed(decide, () => false),
    report
  )
  yield* Survey.keepDeciding(decideAndReport, hasDecided, [250, 500, 1000], hasChanged)
})

/** Makes an effect that asks the other nodes which triggers they declare. */
export const makeSurvey = Effect.fnUntraced(function* (self: string, triggers: Triggers) {
  const survey = yield* Survey.make(self, "writers", (call) =>
    call(ListTriggers, { asksOthers: false })
  )
  return Effect.map(survey, ({ isComplete, voices }) => ({
    isComplete,
    collections: voices.flatMap(({ reply = [] }) => reply.map(({ collection }) => collection)),
    voicesOn: (collection: string): Array<Voice> => [
      { node: self, declared: triggers.declaredFor(collection) },
      ...voices
        .filter(({ hasSayIn }) => hasSayIn(collection))
        .map(({ isLeaving, node, reply }) => ({
          node,
          isLeaving,
          declared: reply?.filter((each) => each.collection === collection && each.isDeclared)
        }))
    ]
  }))
})

const hasDocuments = ({ collections }: State, id: string) => {
  const stored = Tree.get(collections, id)
  return stored !== undefined && Base.size(stored) > 0
}

/** Fails if another node has changed the record since `state`. */
const update = Effect.fnUntraced(function* (
  host: Host.Host,
  state: State,
  id: string,
  voices: ReadonlyArray<Voice>
) {
  const own = host.triggers.declaredFor(id)
  const { added, next, removed } = changeOf(inForce(state, id) ?? [], own, voices)
  if (added.length + removed.length === 0) return
  const records = recordsIn(state)
  if (records === undefined) yield* host.write({ _tag: "CreateCollection", collection })
  const ifRev = records && Tree.get(records, id)?.rev
  const document = { _id: id, triggers: next }
  yield* host.write(
    ifRev === undefined
      ? { _tag: "AddDocument", collection, document }
      : next.length === 0
        ? { _tag: "DeleteDocument", collection, id, ifRev }
        : { _tag: "UpdateDocument", collection, id, ifRev, replace: document }
  )
})

const recordsOf = (state: State) =>
  new Map(withRecord(state).map((id) => [id, inForce(state, id)!]))

/** Logs each change of the records, whoever has made it: a write may take effect although its node never learns so. */
const makeReport = (host: Host.Host, unseen: ReadonlySet<string>) => {
  let known = recordsOf(host.current())
  return Effect.gen(function* () {
    const state = host.current()
    const [before, now] = [known, (known = recordsOf(state))]
    for (const id of new Set([...before.keys(), ...now.keys()])) {
      const [old, next] = [before.get(id) ?? [], now.get(id) ?? []]
      const removed = old.filter(({ name }) => !next.some((each) => each.name === name))
      const added = next.filter((each) => !old.some((it) => isAlike(it, each)))
      if (removed.length > 0)
        yield* Effect.logWarning(
          `the triggers ${quote(removed)} of "${id}" are no longer in force, because no running node declares them; if they come back, backfill what they maintain`
        )
      if (added.length > 0 && unseen.has(id) && hasDocuments(state, id))
        yield* Effect.logWarning(
          `the triggers ${quote(added)} of "${id}" are now in force on all nodes, and have not seen all earlier writes; backfill what they maintain`
        )
    }
  })
}
