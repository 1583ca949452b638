import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schedule from "effect/Schedule"
import { ConnectionPool } from "../../nodes/ConnectionPool.ts"
import { Database } from "../../database/Database.ts"
import { Halt } from "../../Halt.ts"
import { LogMember } from "../../log/LogMember.ts"
import { CurrentRefusedNames, nodeName, type Seen } from "../../rpc/RefusedNames.ts"
import { refusedNames } from "../AccessServices.ts"
import type { NodeId } from "../../rpc/UpdateInfo.ts"
import { databaseVersion } from "./databaseVersion.ts"

/** So long a node that others refuse looks for one that takes it: theirs may be an old copy. */
const othersMax = "2 seconds"
const lookEvery = Schedule.spaced("20 millis")

/**
 * From now on this node refuses whom its copy of the database refuses, and ends when the cloud refuses it.
 * Returns what ends once it has applied what it knew of the log when it started.
 */
export const enforceRefusals = Effect.fnUntraced(function* (node: NodeId) {
  const { follow, running, version } = yield* Database
  const { guard } = yield* Halt
  const links = yield* ConnectionPool
  const member = yield* LogMember
  const names = yield* CurrentRefusedNames
  const versionNow = yield* databaseVersion
  names.own = () => {
    const now = versionNow()
    return Exit.isExit(now) && Exit.isSuccess(now) ? (now.value as Seen) : undefined
  }
  follow?.(refusedNames, (versions) => names.set(versions))

  yield* names.selfRefused.await.pipe(
    Effect.andThen(Effect.sync(() => names.selfRefused.closeUnsafe())),
    Effect.andThen(Effect.sleep(othersMax)),
    Effect.andThen(() =>
      links.connected().size === 0 ? Effect.die(new Error(refusedMessage(node))) : Effect.void
    ),
    Effect.forever({ disableYield: true }),
    guard,
    Effect.forkScoped
  )

  const hasApplied = Effect.zipWith(version, member.status, (at, { commit }) => at >= commit)
  return Effect.repeat(Effect.andThen(running, hasApplied), {
    until: (has) => has,
    schedule: lookEvery
  }).pipe(Effect.ignore)
})

const refusedMessage = (node: NodeId) =>
  `the cloud refuses this node, and no other node takes it; to let it come back: distri allow ${nodeName(node)}, and start it again`
