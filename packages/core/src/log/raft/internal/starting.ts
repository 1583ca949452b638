import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { RaftConfig } from "@distri/raft/RaftConfig"
import { isOnlyVoter } from "@distri/raft/membership/Configuration"
import type { Restored } from "@distri/raft/Restored"
import * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Scheduler from "effect/Scheduler"
import * as Scope from "effect/Scope"
import { Halt } from "../../../Halt.ts"
import { Uptime } from "../../../Uptime.ts"
import { RaftTransport } from "../../RaftTransport.ts"
import { LogId, LogIndex } from "../../ReplicatedLog.ts"
import { LogStorage } from "../../storage/LogStorage.ts"
import { CurrentMutations } from "../Mutations.ts"
import { olderCopy } from "../pure/checkMemory.ts"
import { LogClock } from "../pure/LogClock.ts"
import { nodeOf } from "../../membership/pure/VoterPolicy.ts"
import { Core } from "../RaftNode.ts"
import * as SnapshotTransfer from "./snapshotTransfer.ts"
import { Outboxes } from "./peerSenders.ts"
import type { Remote } from "./logClient.ts"

/** What of this node's part in the log there is by now. */
export interface Own {
  core: Core | undefined
  isClosed: boolean
  isLeaving: boolean
  /** Done once there is a core, or it is closed. Another one after a log was given up. */
  begun: Deferred.Deferred<void>
}

interface Options {
  readonly id: IncarnationId
  readonly own: Own
  readonly remote: Remote
  readonly nowMs: () => number
  readonly retainedMaxBytes: number
  readonly tickMs: number
  readonly raft: Partial<RaftConfig>
  readonly onWanted: () => void
}

/** Gives `own` its core, and runs that for as long as the scope is open, or until it is given up. */
export const make = Effect.fnUntraced(function* (options: Options) {
  const { id, own, remote, ...config } = options
  const storage = yield* LogStorage
  const halt = yield* Halt
  const mutations = yield* CurrentMutations
  const scope = yield* Effect.scope
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  const machine = yield* machineOf(config.nowMs)
  const peers = yield* RaftTransport
  /** Of the present core, with all that reads and sends for it. */
  let life = yield* Scope.fork(scope)

  const start = Effect.fnUntraced(function* (log: LogId, restored: Restored) {
    life = yield* Scope.fork(scope)
    const outboxes = new Outboxes({
      peers,
      log,
      nowMs: config.nowMs,
      onUnreachable: (peer) => core.unreachable(peer),
      fork: (effect) => void fork(Effect.forkIn(effect, life))
    })
    const intake = SnapshotTransfer.make({
      storage,
      restored: restored.snapshot,
      halt,
      fetch: ({ from, snapshot: { bytes, index, reference } }) =>
        remote.snapshot(
          { node: nodeOf(from), log },
          { id: reference, index: LogIndex.make(index), bytes },
          0,
          id
        ),
      onComplete: (message) => core.input({ _tag: "Received", message })
    })
    const hasSnapshot = yield* Scope.provide(intake, life)
    const core = new Core({
      ...config,
      id,
      log,
      restored,
      storage,
      outboxes,
      mutations,
      hasSnapshot,
      soon: machine.soon,
      random: machine.random,
      clock: new LogClock({ ...machine, nowMs: config.nowMs, restoredMs: lastTime(restored) })
    })
    own.core = core
    const loops = [core.run, Effect.orDie(core.disk.run), ticking(core, config.tickMs)]
    yield* Effect.forEach(loops, (loop) => Effect.forkIn(halt.guard(loop), life))
    yield* Effect.forkIn(halt.guard(campaignFirst(core, restored, peers, remote)), life)
    yield* Deferred.succeed(own.begun, undefined)
  })

  /** From here on this node is as it was before it began; unless something of the log is here. */
  const giveUp = Effect.suspend(() => {
    const { core } = own
    if (core === undefined || !core.isEmpty) return Effect.succeed(false)
    own.core = undefined
    own.begun = Deferred.makeUnsafe()
    core.close("NoLeader")
    return Effect.as(Scope.close(life, Exit.void), true)
  })

  return { start, giveUp }
})

/** The services of the machine as plain calls. */
const machineOf = Effect.fnUntraced(function* (nowMs: () => number) {
  const clock = yield* Clock.Clock
  const random = yield* Random.Random
  const dispatcher = (yield* Scheduler.Scheduler).makeDispatcher()
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  const uptimeMs = yield* Uptime
  return {
    soon: (task: () => void) => dispatcher.scheduleTask(task, 0),
    random: () => random.nextDoubleUnsafe(),
    wallMs: () => clock.currentTimeMillisUnsafe(),
    asleepMs: () => (uptimeMs === undefined ? 0 : uptimeMs() - nowMs()),
    onLeap: (aheadMs: number) => void fork(warnOfLeap(aheadMs))
  }
})

const lastTime = ({ entries, snapshot }: Restored): number => entries.at(-1)?.time ?? snapshot.time

const warnOfLeap = (aheadMs: number) =>
  Effect.logWarning(
    `the clock of this node has leapt ${Duration.format(Duration.seconds(Math.round(aheadMs / 1000)))} ahead; what expires in the database follows the time that passes instead. If the clock is right now, and was wrong before, restart this node`
  )

const ticking = (core: Core, tickMs: number) =>
  Effect.andThen(
    Effect.sleep(tickMs),
    Effect.sync(() => core.tick())
  ).pipe(Effect.forever({ disableYield: true }))

/** A node that begins a cloud, or is its only voter, has none to wait for before it asks for votes. */
const campaignFirst = Effect.fnUntraced(function* (
  core: Core,
  { entries, snapshot: { configuration, index } }: Restored,
  peers: RaftTransport["Service"],
  remote: Remote
) {
  const founds = index === 1 && entries.length === 0 && configuration.voters.includes(core.id)
  if (!founds) yield* checkCopy(core, peers, remote)
  if (!founds && !isOnlyVoter(configuration, core.id)) return
  yield* Effect.suspend(() => {
    if (!core.follows) core.input({ _tag: "CampaignRequested" })
    return Effect.sleep("200 millis")
  }).pipe(Effect.repeat({ times: 5 }))
})

/** Shorter than a node waits before it asks for votes by itself. */
const checkMax = "500 millis"

/**
 * Ends a node that is the only voter by its folder, while a leader elsewhere has more of the same log: the
 * folder is an older copy, and with it the node would lead a second cloud.
 */
const checkCopy = Effect.fnUntraced(function* (
  core: Core,
  { known }: RaftTransport["Service"],
  { barrierAt }: Remote
) {
  if (core.isEmpty) return
  const ask = (address: string) =>
    barrierAt(address, LogId.make(core.log)).pipe(
      Effect.timeoutOption(checkMax),
      Effect.map(Option.getOrElse(() => 0)),
      Effect.orElseSucceed(() => 0)
    )
  const confirmed = yield* Effect.forEach(yield* known, ask, { concurrency: "unbounded" })
  const missing = Math.max(0, ...confirmed) - core.view.log.lastIndex
  if (missing > 0 && !core.leads && isOnlyVoter(core.view.configuration, core.id))
    yield* Effect.die(olderCopy(missing))
})
