/** The claims of this node: makes them, and takes a run that is due, unless it may have ended its process (WF13). */
import { Database } from "@distri/database/node/Database"
import type { Found } from "@distri/database/protocol/Documents"
import * as Clock from "effect/Clock"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import { makeIsNew, shorten } from "../storage/envelopes.ts"
import type { Commit } from "../storage/groupCommit.ts"
import { leaseOf } from "./pure/Claim.ts"
import * as Poison from "../leases/pure/Poison.ts"
import type { Ownership } from "../leases/runnerStorage.ts"
import type { Trials } from "../leases/trials.ts"
import { type Definition, describe } from "./replay.ts"
import * as Store from "./store.ts"

type Run = Store.Run

/** A process registers its workflows a little after its runner starts, and drops them a little before it stops. */
const reportDelayMs = 2000

export type Definitions = Effect.Success<typeof makeDefinitions>

/** The workflows that this process has. */
export const makeDefinitions = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  const processId = yield* (yield* SecureRandom).ulid
  const fork = yield* FiberSet.makeRuntime()
  const isNewCause = makeIsNew()
  const all = new Map<string, Definition>()
  let additions = 0
  let stopping = 0
  let changedAtMs = clock.currentTimeMillisUnsafe()
  const self = () => `${processId}/${additions}`
  return {
    all: all as ReadonlyMap<string, Definition>,
    self,
    add: (definition: Definition): void => {
      all.set(definition.workflow._tag, definition)
      additions++
    },
    /** `stop` ends its replays. */
    remove: Effect.fnUntraced(function* (name: string, stop: Effect.Effect<void>) {
      all.delete(name)
      stopping++
      yield* stop
      stopping--
      changedAtMs = clock.currentTimeMillisUnsafe()
    }),
    /** Whether a workflow that is missing now is missing for good. */
    areSettled: () =>
      stopping === 0 && Math.abs(clock.currentTimeMillisUnsafe() - changedAtMs) >= reportDelayMs,
    /** The changes which store that this process cannot read the run (WF12). Logs each cause once. */
    waiting: (run: Run, text: string): Store.Changes => {
      const cause = shorten(text)
      if (isNewCause(cause))
        fork(Effect.logWarning(`${describe(run)} waits for a release that can read it: ${cause}`))
      return { set: { state: "waiting", claim: null, cause, by: self() } }
    }
  }
})

interface Options {
  readonly commit: Commit
  readonly ownership: Ownership
  readonly trials: Trials
  readonly definitions: Definitions
  /** Waits until the run is no longer running. */
  readonly awaitRest: (id: string) => Effect.Effect<void>
}

/** What a claim removes. */
const fieldsOfRest = ["result", "cause", "by", "awaits", "isFailed", "isResumed"]

export const make = Effect.fnUntraced(function* (options: Options) {
  const { awaitRest, commit, definitions, ownership, trials } = options
  const { documents } = yield* Database
  let count = 0
  const next = () => (ownership.isLeaseLive() ? `${ownership.lease()!.id}/${count++}` : null)

  /** False if the run has changed since it was read. */
  const change = ({ document, rev }: Found<Run>, changes: Store.Changes) => {
    const operations = [Store.updateRun(document._id, { ...changes, ifRev: rev })]
    const lease = ownership.lease()
    if (lease === undefined) return Effect.succeed(false)
    return Effect.isSuccess(commit({ checks: [lease.check], operations, length: 0 }))
  }
  const claim = (found: Found<Run>, counts: object) =>
    Effect.flatMap(Clock.currentTimeMillis, (now) => {
      const set = { state: "running", claim: next(), at: 0, ...counts }
      return change(found, { set, unset: fieldsOfRest, max: { now } })
    })

  const setAside = Effect.fnUntraced(function* (found: Found<Run>, cause: string) {
    const isSet = yield* change(found, { set: { state: "set-aside", claim: null, cause } })
    if (isSet) yield* Effect.logError(`${describe(found.document)} is quarantined: ${cause}`)
    return isSet
  })
  const tryAlone = (found: Found<Run>, { crashes, strikes }: Poison.History) =>
    Effect.callback<boolean>((resume) => {
      const { _id } = found.document
      const acquittal = Store.updateOpen([_id], {}, { unset: ["strikes"] })
      trials.add({
        crashes,
        strikes,
        entity: _id,
        start: Effect.tap(claim(found, { crashes, strikes: strikes + 1 }), (hasStarted) =>
          Effect.sync(() => resume(Effect.succeed(hasStarted)))
        ),
        ended: awaitRest(_id),
        acquit: Effect.ignore(documents.execute(acquittal, { timeout: "2 seconds" }))
      })
    })

  /** False if the run is unchanged. */
  const take = (found: Found<Run>): Effect.Effect<boolean> => {
    const { document: run } = found
    const hasCrashed = run.claim !== null && leaseOf(run.claim) !== ownership.lease()?.id
    const history = { crashes: (run.crashes ?? 0) + Number(hasCrashed), strikes: run.strikes ?? 0 }
    const counts = history.crashes > 0 ? { crashes: history.crashes } : {}
    if (!definitions.all.has(run.workflow)) {
      if (!definitions.areSettled()) return Effect.succeed(false)
      const cause = `this release has no workflow ${run.workflow}; if it should, add its toLayer(...) to the workers`
      const { set } = definitions.waiting(run, cause)
      return change(found, { set: { ...set, ...counts } })
    }
    const verdict = Poison.verdictOf(history)
    if (verdict === "set aside" && hasCrashed) return setAside(found, Poison.causeOf(history))
    if (verdict !== "deliver") return tryAlone(found, history)
    if (trials.onlyEntities() !== undefined) return Effect.succeed(false)
    if (hasCrashed) trials.yieldTo(awaitRest(run._id))
    return claim(found, counts)
  }

  return { next, take }
})
