/**
 * Finds or creates the two streams of a log. Every subject starts with `distri.STREAM.LOG_ID`, so a node can
 * neither write to nor read from a stream that was deleted and created again (JS5).
 *
 * ```
 * stream         subjects after the prefix      contents
 * STREAM         log.command, log.internal      one message per entry, republished to live.*
 * STREAM_state   state.lease, state.manifest    the last message of each subject
 *                state.chunk.SNAPSHOT.N
 * ```
 */
import { ClusterId, LogId } from "@distri/log/protocol/ReplicatedLog"
import type { StreamConfig } from "@nats-io/jetstream"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { attempt, codes, type Connection, requestTimeoutMs } from "./connection.ts"
import { failWithIssue, type Settings, streamIssues } from "./settings.ts"

/**
 * The metadata of both streams; a stored format. The index of an entry is `offset` plus its sequence number.
 * `offset` is 0, unless the log was restored from a backup: then it is the backup's version.
 */
const Identity = Schema.Struct({
  format: Schema.Literal("distri/1"),
  id: LogId,
  cluster: ClusterId,
  offset: Schema.FiniteFromString
})
export type Identity = typeof Identity.Type

export const newIdentity = (id: string, cluster: string, offset = 0): Identity => ({
  format: "distri/1",
  id: LogId.make(id),
  cluster: ClusterId.make(cluster),
  offset
})

type Config = Partial<StreamConfig> & { readonly name: string }

export interface Streams extends Connection, Identity {
  /** The common start of all subjects. */
  readonly prefix: string
  /** The configuration that the log stream must have. */
  readonly log: Config
  /** The configuration that the state stream must have. */
  readonly state: Config
}

const stateStreamOf = (stream: string) => `${stream}_state`

const layoutOf = ({ maxBytes, replicas, stream }: Settings, identity: Identity) => {
  const prefix = `distri.${stream}.${identity.id}`
  const common = {
    storage: "file",
    retention: "limits",
    discard: "new",
    deny_delete: true,
    allow_direct: true,
    num_replicas: replicas,
    metadata: Schema.encodeSync(Identity)(identity)
  } as const
  const log: Config = {
    ...common,
    name: stream,
    subjects: [`${prefix}.log.>`],
    republish: { src: `${prefix}.log.>`, dest: `${prefix}.live.>` },
    max_bytes: maxBytes
  }
  const state: Config = {
    ...common,
    name: stateStreamOf(stream),
    subjects: [`${prefix}.state.>`],
    max_msgs_per_subject: 1
  }
  return { prefix, log, state }
}

/** Opens both streams and checks their settings. If there is no log, creates it as `createAs`, or fails. */
export const open = Effect.fnUntraced(function* (
  connection: Connection,
  createAs?: Identity,
  beforeCreate?: Effect.Effect<void>
) {
  const { settings } = connection
  const { stream } = settings
  // Looks up the state stream first, since it is created last. Otherwise, while another node creates both,
  // the log stream could seem deleted.
  const foundState = yield* find(connection, stateStreamOf(stream))
  let logInfo = yield* find(connection, stream)
  if (logInfo === undefined) {
    if (foundState !== undefined)
      return yield* failWithIssue(
        `the stream ${stream} is missing, but ${foundState.config.name} exists; restore ${stream}, or delete ${foundState.config.name} too for an empty database`
      )
    if (createAs === undefined)
      return yield* failWithIssue(`there is no stream ${stream}; check the name`)
    if (beforeCreate !== undefined) yield* beforeCreate
    logInfo = yield* create(connection, layoutOf(settings, createAs).log)
  }
  const identity = Option.getOrUndefined(
    Schema.decodeUnknownOption(Identity)(logInfo.config.metadata)
  )
  if (identity === undefined)
    return yield* failWithIssue(
      `the stream ${stream} was created by another program or a newer release; name a stream that does not exist yet, or upgrade`
    )
  const streams: Streams = { ...connection, ...identity, ...layoutOf(settings, identity) }
  yield* requireSettings(logInfo.config, streams.log)
  const stateInfo = foundState ?? (yield* createState(connection, streams.state))
  yield* requireSettings(stateInfo.config, streams.state)
  return streams
})

export const requireSettings = (found: StreamConfig, wanted: Config) => {
  const issues = streamIssues(found, wanted)
  return issues.length === 0
    ? Effect.void
    : failWithIssue(
        `the stream ${wanted.name} cannot keep the log safely: ${issues.join("; ")}. Correct that with "nats stream edit ${wanted.name}"`
      )
}

const find = ({ api }: Connection, name: string) =>
  attempt(() => api.info(name)).pipe(
    Effect.catchIf(
      ({ code }) => code === codes.streamNotFound,
      () => Effect.undefined
    )
  )

/** Has no limit, unless the account requires one. Then it has room for three snapshots as large as the log. */
const createState = (connection: Connection, config: Config) =>
  Effect.catchIf(
    create(connection, config),
    ({ code }) => code === codes.maxBytesRequired,
    () => create(connection, { ...config, max_bytes: 3 * connection.settings.maxBytes })
  )

/** Fails if the NATS user may not fetch entries, for which a reader would wait forever (JS10). */
export const checkFetch = ({ log, nats, prefix }: Streams) => {
  const request = JSON.stringify({ last_by_subj: `${prefix}.log.none` })
  return attempt(() =>
    nats.request(`$JS.API.DIRECT.GET.${log.name}`, request, { timeout: requestTimeoutMs })
  ).pipe(
    Effect.catchIf(
      ({ violation }) => violation === undefined,
      () => Effect.void
    )
  )
}

/** Purges a subject that has no messages, so that a refusal is logged now, and not when a stream is full. */
export const checkPurge = ({ api, log, prefix, state }: Streams) =>
  Effect.forEach(
    [
      [log, "log"],
      [state, "state"]
    ] as const,
    ([{ name }, part]) =>
      Effect.ignore(attempt(() => api.purge(name, { filter: `${prefix}.${part}.none` })))
  )

/** If another node creates the stream first, returns that one. */
const create = ({ api }: Connection, config: Config) =>
  attempt(() => api.add(config)).pipe(
    Effect.catchIf(
      ({ code }) => code === codes.streamExists,
      () => attempt(() => api.info(config.name))
    )
  )

/**
 * A compare-and-set register for JSON in the state stream. Its `revision` is the sequence number of the last
 * message, or 0. `get` may be stale; `compareAndSet` then fails.
 */
export const makeRegister = <A>(
  { api, client, prefix, state }: Streams,
  key: string,
  schema: Schema.Codec<A, unknown>,
  initial: NoInfer<A>
) => {
  const subject = `${prefix}.state.${key}`
  const json = Schema.fromJsonString(schema)
  const [decode, encode] = [Schema.decodeSync(json), Schema.encodeSync(json)]
  return {
    get: attempt(async () => {
      const message = await api.getMessage(state.name, { last_by_subj: subject })
      return { revision: message?.seq ?? 0, value: message ? decode(message.string()) : initial }
    }),
    compareAndSet: (revision: number, value: A) =>
      attempt(() =>
        client.publish(subject, encode(value), { expect: { lastSubjectSequence: revision } })
      )
  }
}
