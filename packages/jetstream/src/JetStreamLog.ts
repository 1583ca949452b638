/**
 * Keeps the log of a cloud on NATS JetStream, instead of in the embedded Raft. See `docs/operating/engines.md`.
 *
 * ```ts
 * const engine = JetStreamLog.layer({ servers: "nats-1,nats-2,nats-3", stream: "shop", syncAlways: true })
 * CloudNode.layer(Services, { listen: "127.0.0.1:7400", engine })
 * ```
 *
 * **Gotchas**
 *
 * Each node still holds the whole database in memory.
 */
import { type EngineLayer, EngineNode, LogEngine } from "@distri/log/protocol/LogEngine"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import * as Connection from "./connection.ts"
import * as Lease from "./lease.ts"
import { LogState } from "./logState.ts"
import * as Log from "./replicatedLog.ts"
import { failWithIssue, resolve } from "./settings.ts"
import * as Streams from "./streams.ts"
import type { JetStreamError, JetStreamOptions } from "./JetStreamOptions.ts"

/**
 * The value for the option `engine` of `CloudNode`. Creates two NATS streams if they do not exist: `stream`
 * for the entries, and one with the suffix `_state` for the leader's lease and the snapshots. Fails if a
 * setting of the server or of a stream could lose acknowledged writes, and names the setting.
 *
 * @category layers
 */
export const layer = (options: JetStreamOptions): EngineLayer<JetStreamError> =>
  Layer.effect(LogEngine, make(options))

const make = Effect.fnUntraced(function* (options: JetStreamOptions) {
  const self = yield* EngineNode
  const random = yield* SecureRandom.SecureRandom
  const settings = yield* resolve(options)
  if (options.syncAlways === undefined)
    return yield* failWithIssue(
      `a power loss can lose acknowledged writes unless every NATS server has "sync_interval: always", which a client cannot check. Set that, and add syncAlways: true to JetStreamLog.layer; or accept the risk with syncAlways: false`
    )
  const connection = yield* Connection.open(settings, `distri ${self.node}`)
  const streams = yield* Streams.open(
    connection,
    Streams.newIdentity(yield* random.ulid, self.cluster),
    self.beforeEmptyStart
  ).pipe(Connection.retryAtStart(settings))
  if (streams.cluster !== self.cluster)
    return yield* failWithIssue(
      `the stream ${settings.stream} belongs to the cloud "${streams.cluster}", and this node to "${self.cluster}"; name another stream, or correct the option cluster`
    )
  yield* Streams.checkFetch(streams).pipe(Connection.retryAtStart(settings))
  yield* Streams.checkPurge(streams)

  const state = new LogState()
  const { leads, ...lease } = yield* Lease.start(streams, state, self)
  const { status } = lease
  // The NATS servers replicate the log, so no node is a voter or learner.
  const members = Stream.tick("1 second").pipe(
    Stream.mapEffect(() => Effect.andThen(state.ensureRunning, status)),
    Stream.map(({ leader }) => ({ voters: [], learners: [], leader: leader?.node })),
    Stream.changes
  )
  return LogEngine.of({ log: yield* Log.make(streams, state, { leads, members }), ...lease })
})
