/** Enforces on this node the deny list that `AccessServices` stores in the database (SE4). */
import * as Exit from "effect/Exit"
import * as Schedule from "effect/Schedule"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { Database } from "@distri/database/node/Database"
import { Halt } from "@distri/rpc/base/Halt"
import { LogMember } from "@distri/log/protocol/LogMember"
import { CurrentDenyList, type LogVersion, nodeEntry } from "@distri/rpc/request/DenyList"
import { denyListCollection } from "@distri/features/admin/services/AccessServices"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import { dieWithAdvice } from "@distri/features/node/dieWithAdvice"
import type { NodePart, NodeSetup } from "@distri/features/node/NodePart"
import { makeVersionReader } from "./databaseVersion.ts"

/**
 * How long a refused node waits for any other node to accept it. The refusal may come from a node with an
 * outdated deny list.
 */
const gracePeriod = "2 seconds"
const catchUpSchedule = Schedule.spaced("20 millis")

export const part = ({ node }: NodeSetup): NodePart => ({
  handlers: Layer.effectDiscard(enforce(node)),
  beforeReady: () => untilCurrent
})

/** Keeps `CurrentDenyList` in sync with this node's database, and halts this node if the cloud refuses it. */
const enforce = Effect.fnUntraced(function* (node: NodeId) {
  const { follow } = yield* Database
  const { guard } = yield* Halt
  const pool = yield* ConnectionPool
  const denyList = yield* CurrentDenyList
  const readLogVersion = yield* makeVersionReader
  // The log id and database version show how recent this node's deny list is. `DenyList` needs them
  // synchronously. If `readLogVersion` returns an effect that has yet to run, they count as unknown.
  denyList.localVersion = () => {
    const result = readLogVersion()
    return Exit.isExit(result) && Exit.isSuccess(result) ? (result.value as LogVersion) : undefined
  }
  // Each document of the collection is one refused name. Its revision is the version that refused it.
  follow?.(denyListCollection, (revisions) => denyList.set(revisions))

  // When another node refuses this one, the latch `selfDenied` opens. This loop resets it and waits for the
  // grace period. If no node is connected then, the loop dies, which makes `guard` halt this node.
  yield* denyList.selfDenied.await.pipe(
    Effect.andThen(Effect.sync(() => denyList.selfDenied.closeUnsafe())),
    Effect.andThen(Effect.sleep(gracePeriod)),
    Effect.andThen(() =>
      pool.connected().size === 0 ? dieWithAdvice(refusedMessage(node)) : Effect.void
    ),
    Effect.forever({ disableYield: true }),
    guard,
    Effect.forkScoped
  )
})

/** Waits until all entries that are known to be committed are applied. */
const untilCurrent = Effect.gen(function* () {
  const { running: ensureRunning, version: appliedIndex } = yield* Database
  const member = yield* LogMember
  const hasAppliedCommitted = Effect.zipWith(
    appliedIndex,
    member.status,
    (applied, { commit }) => applied >= commit
  )
  // If the database has stopped for good, `ensureRunning` fails and ends the wait.
  yield* Effect.repeat(Effect.andThen(ensureRunning, hasAppliedCommitted), {
    until: (isDone) => isDone,
    schedule: catchUpSchedule
  }).pipe(Effect.ignore)
})

const refusedMessage = (node: NodeId) =>
  `the cloud refuses this node, because an operator has removed it ("distri nodes remove" or "distri refuse"); to let it rejoin, run "distri allow ${nodeEntry(node)}" and start it again`
