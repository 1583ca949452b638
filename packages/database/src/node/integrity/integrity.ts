/**
 * Finds out whether this node's replica differs from what the log says (DB50, DB51), and then has it repaired.
 *
 * ```
 *   audit: do the documents and indexes match the digest?  ──no──┐
 *                                                                ├─> replica.condemn ─> repair.ts
 *   comparison: does the digest match that of the majority? ─no──┘
 * ```
 *
 * Neither writes to the log. The nodes of an idle cloud stop comparing once a majority has confirmed them.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { findDamage } from "@distri/store/state/Audit"
import * as Work from "@distri/store/Work"
import { Halt } from "@distri/rpc/base/Halt"
import type { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import { coarseSleep } from "@distri/rpc/base/sharedTimer"
import * as Pacer from "../../caller/pacer.ts"
import type { Integrity } from "../replica/Integrity.ts"
import { Auditor, periodMs } from "../pure/Auditor.ts"
import { AuditPace } from "../pure/AuditPace.ts"
import { type Digest, judge } from "../pure/Majority.ts"
import type { OwnReplica } from "../replica/replica.ts"
import type { Snapshots } from "../replica/snapshots.ts"
import { OtherReplicas } from "./otherReplicas.ts"
import * as Repair from "./repair.ts"

const compareEveryMs = 5000
/** A dispute counts after this many comparisons in a row: the node that would settle it may only lag. */
const disputesMin = 3

/** Starts the checks and the repair. `onCondemned` drops what else refers to the damaged state. */
export const start = Effect.fnUntraced(function* (
  replica: OwnReplica,
  snapshots: Snapshots,
  onCondemned: () => void
): Effect.fn.Return<Integrity, never, ReplicatedLog | Halt | Scope.Scope> {
  const { guard } = yield* Halt
  const pacer = yield* Pacer.make
  const digests = Effect.suspend(() =>
    pacer.start(() => replica.checkpoints.upTo(replica.current()))
  )
  const record: Repair.Record = { alarms: 0, repairs: 0, dispute: undefined, obstacle: undefined }
  const loops = [
    yield* makeAudit(replica, snapshots),
    yield* makeComparison(replica, digests, record),
    yield* Repair.make(replica, record, onCondemned)
  ]
  for (const loop of loops)
    yield* Effect.forkScoped(guard(Effect.forever(loop, { disableYield: true })))
  return {
    status: () => {
      const { alarms, dispute, obstacle, repairs } = record
      if (replica.damage() !== undefined)
        return { state: "damaged", advice: obstacle, alarms, repairs }
      return { state: dispute === undefined ? "ok" : "disputed", advice: dispute, alarms, repairs }
    },
    digests: Effect.suspend(() => (replica.isRunning() ? digests : Effect.succeed([]))),
    awaitDamage: replica.awaitDamage,
    awaitRepair: replica.awaitRepair,
    writeSnapshot: Effect.flatMap(replica.state, snapshots.request),
    findProblem: () =>
      record.firstAlarm ?? replica.damage() ?? Work.finish(findDamage(replica.current))
  }
})

/** Returns one audit, with the gap before it. A snapshot includes a full audit, and so replaces this one. */
const makeAudit = Effect.fnUntraced(function* (replica: OwnReplica, { auditedAtMs }: Snapshots) {
  const clock = yield* Clock.Clock
  const nowMs = () => monotonicMsOf(clock)
  const auditor = new Auditor(replica.current, nowMs)
  const pace = new AuditPace(nowMs(), replica.current().index)
  let beganMs = nowMs()

  return Effect.gen(function* () {
    yield* coarseSleep(beganMs + periodMs - nowMs())
    yield* replica.awaitRepair
    if (auditedAtMs() > beganMs) return void (beganMs = auditedAtMs())
    beganMs = nowMs()
    const audited = replica.generation()
    let work: Work.Work<string | undefined> = new Work.Paused(auditor.pass)
    while (Work.isPaused(work)) {
      if (auditedAtMs() > beganMs) return
      const startMs = nowMs()
      work = Work.step<string | undefined>(work.resume)
      // The limits are for a simulated clock, and for a process that was suspended during the step.
      const stepMs = Math.min(Math.max(1, nowMs() - startMs), 50)
      if (Work.isPaused(work))
        yield* Effect.sleep(pace.restMs(stepMs, nowMs(), replica.current().index))
    }
    if (work !== undefined && audited === replica.generation()) replica.condemn(work)
  })
})

/** Returns one comparison, with the gap before it. */
const makeComparison = Effect.fnUntraced(function* (
  replica: OwnReplica,
  digests: Effect.Effect<ReadonlyArray<Digest>>,
  record: Repair.Record
) {
  const { poll, self } = yield* OtherReplicas
  let confirmed: string | undefined
  let disputes = 0

  return Effect.gen(function* () {
    yield* coarseSleep(compareEveryMs)
    // A digest covers the version.
    if (!replica.isRunning() || (yield* digests)[0]!.digest === confirmed) return
    const { panel, votes } = yield* poll
    const own = { node: self, digests: yield* digests }
    if (!replica.isRunning()) return
    const verdict = judge(own, panel.includes(self) ? [own, ...votes] : votes, panel.length)
    disputes = verdict._tag === "Disputed" ? disputes + 1 : 0
    if (verdict._tag === "Confirmed")
      confirmed = own.digests.find(({ version }) => version === verdict.version)!.digest
    if (verdict._tag === "Outvoted")
      replica.condemn(`${verdict.others.join(", ")} have other data at version ${verdict.version}`)
    if (verdict._tag !== "Disputed") record.dispute = undefined
    else if (disputes === disputesMin) {
      record.dispute = `Start the nodes that are down. If that gives no majority, save each replica with "distri backup FILE --node NODE", and restore the right one into a new cloud.`
      yield* Repair.raiseAlarm(
        record,
        `this node's data differs from ${verdict.others.join(", ")} at version ${verdict.version}, and no majority agrees; all nodes keep serving, and no replica is overwritten. ${record.dispute}`
      )
    }
  })
})
