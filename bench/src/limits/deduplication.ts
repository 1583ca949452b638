/**
 * The scenarios at the limits of idempotency keys, sessions and their stored results. A scenario returns its
 * steps by name.
 */
import { ExecuteAll, OpenSession } from "@distri/database/node/DatabaseServices"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import * as Limits from "@distri/store/command/Limits"
import * as Effect from "effect/Effect"
import {
  collection,
  longTimeout,
  makeOperations,
  rejected,
  runTimes,
  type Scenario,
  times
} from "./operations.ts"

const increment = {
  _tag: "UpdateDocument",
  collection,
  id: "0",
  inc: { n: 1 },
  upsert: true
} as const

const longestKey = (n: number) => `${n}`.padStart(128, "k")

export const keys: Scenario = (client) => {
  const write = (n: number) =>
    client.documents.execute(increment, { ...longTimeout, idempotencyKey: longestKey(n) })
  return {
    "1,000,000 idempotency keys": Effect.andThen(
      makeOperations(client).create(),
      runTimes(1_000_000, 200, (n) => write(n))
    )
  }
}

const encodeIncrement = (session: string, seq: number, ack = 0) =>
  CommandCodec.encode({
    language: 1,
    sender: { _tag: "Session", session, seq, ack },
    operation: { ...increment, upsert: false }
  })

/**
 * Sessions that do not acknowledge their results. Each write updates a missing document, because a refusal is
 * the costliest result to measure and hash.
 */
export const results: Scenario = (client) => {
  const resultsPerSession = Limits.unacknowledgedMax - 1
  const sessionIds: Array<string> = []
  const send = (commands: () => ReadonlyArray<Uint8Array>) =>
    Effect.suspend(() => client.call(ExecuteAll, { commands: commands() }, longTimeout))
  const fillSession = client.call(OpenSession, undefined, { timeout: "3 seconds" }).pipe(
    Effect.tap((id) => Effect.sync(() => sessionIds.push(id))),
    Effect.flatMap((id) => send(() => times(resultsPerSession, (n) => encodeIncrement(id, n + 1))))
  )
  const writeInEachSession = (seq: number, ack: number) =>
    Effect.andThen(
      send(() => sessionIds.map((id) => encodeIncrement(id, seq, ack))),
      // For its statistics, each node computes the digest of its database.
      client.collectStats
    )
  return {
    "64 MiB of unacknowledged results": Effect.andThen(
      makeOperations(client).create(),
      rejected(
        "Overloaded",
        runTimes(1000, 1, () => fillSession)
      )
    ),
    // The sequence numbers from 2000 on are above those that `fillSession` has used.
    "1,000 more writes": send(() =>
      times(1000, (n) => encodeIncrement(sessionIds[n % sessionIds.length]!, 2000 + n))
    ),
    "each session acknowledges one": writeInEachSession(3000, 1),
    "half of the results are acknowledged": writeInEachSession(3001, Limits.unacknowledgedMax / 2)
  }
}

export const sessions: Scenario = (client) => ({
  "100,000 sessions": runTimes(100_000, 100, () => client.call(OpenSession, undefined, longTimeout))
})
