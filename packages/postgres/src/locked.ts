/**
 * Commits under the write lock, in one SQL transaction, so that no other node can come first. That normally takes two
 * round trips: one for the lock, the latest commits, the stored results and the prefetched rows, and one to write.
 */
import * as Effect from "effect/Effect"
import type { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import type { Command } from "@distri/store/command/Command"
import type { Follower } from "./follower.ts"
import { prefetch } from "./prefetch.ts"
import type { Basis } from "./prepare.ts"
import * as Requests from "./requests.ts"
import * as Results from "./results.ts"
import { Run } from "./run.ts"
import type { Rows, Statement } from "./sql/statements.ts"
import { type Server, unavailable } from "./server/server.ts"
import { lockIdleMs } from "./sql/tables.ts"

/** For one round trip. All writes of this node wait for it, even if its connection has gone silent. */
export const replyMs = 10_000

export const lock = Effect.fnUntraced(function* (
  { reserve, schema }: Server,
  follower: Follower,
  commands: ReadonlyArray<Command>,
  maxBytes: number
) {
  const sendWithin = yield* reserve
  const send = (statements: ReadonlyArray<Statement>) => sendWithin(statements, replyMs)
  const run = new Run(/* isLocked */ true)
  prefetch(run, follower.state(), commands)
  const wanted = run.takeWanted()
  const since = follower.ask()
  const read = (requests: ReadonlyArray<Requests.Request>) =>
    Requests.statement(schema, follower.head(), requests)
  // In this isolation level, the statements after the lock see what its last holder has committed.
  const [, now, commits, results, rows] = yield* send([
    { sql: "begin isolation level read committed" },
    { sql: `select ${schema}.lock_2() as ms` },
    since.statement,
    Results.recall(schema, Results.needsOf(commands), maxBytes),
    ...(wanted.length > 0 ? [read(wanted)] : [])
  ])
  const head = yield* since.receive(commits!)
  // Only after a failover can this node know a commit that the holder of the lock does not see.
  if (head.stamp !== follower.head().stamp) return yield* unavailable

  const receive = (requests: ReadonlyArray<Requests.Request>, answers: Rows) => {
    const receipt = Requests.deliver(requests, answers)
    return Effect.as(follower.confirm(receipt), receipt.bytes)
  }
  const basis: Basis<Unavailable> = {
    head,
    state: follower.state(),
    nowMs: now![0]!["ms"] as number,
    run,
    loadedBytes: rows === undefined ? 0 : yield* receive(wanted, rows),
    load: (requests) =>
      Effect.flatMap(send([read(requests)]), ([answers]) => receive(requests, answers!)),
    recalled: Results.toRecalled(results!)
  }
  /** Shows that this node is busy, and not frozen (PG83). An interrupted statement would close the connection. */
  const keepAlive = send([{ sql: "select" }]).pipe(
    Effect.uninterruptible,
    Effect.delay(lockIdleMs / 6),
    Effect.forever,
    Effect.catch(() => Effect.never)
  )
  const write = (statement: Statement, timeoutMs: number) =>
    Effect.map(sendWithin([statement, { sql: "commit" }], timeoutMs), ([result]) => result!)
  return { basis, keepAlive, write }
})
