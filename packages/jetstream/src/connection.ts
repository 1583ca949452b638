/** A connection to NATS that reconnects by itself, with its calls as Effects. */
import {
  jetstream,
  JetStreamApiError,
  type JetStreamClient,
  jetstreamManager,
  type StreamAPI
} from "@nats-io/jetstream"
import {
  AuthorizationError,
  connect,
  type NatsConnection,
  PermissionViolationError,
  RequestError
} from "@nats-io/transport-node"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import * as Deferred from "effect/Deferred"
import type { JetStreamError } from "./JetStreamOptions.ts"
import { failWithIssue, serverIssues, type Settings } from "./settings.ts"

/**
 * Tracks whether the NATS client is connected.
 *
 * The client reconnects by itself, but silently drops the requests that were in flight or were sent while it
 * was disconnected. Callers would wait for their timeout, although another server is ready.
 */
export class ConnectionState {
  isConnected = true
  /** Grows with each disconnect and reconnect. Messages may have been lost between two epochs. */
  epoch = 0
  #epochEnded = Deferred.makeUnsafe<void>()
  /** Waits for the next epoch. */
  readonly changed: Effect.Effect<void> = Effect.suspend(() => Deferred.await(this.#epochEnded))

  /** Follows `nats` until it is closed. */
  async follow(nats: NatsConnection): Promise<void> {
    for await (const { type } of nats.status()) {
      if (type !== "disconnect" && type !== "reconnect") continue
      this.isConnected = type === "reconnect"
      this.epoch += 1
      const previous = this.#epochEnded
      this.#epochEnded = Deferred.makeUnsafe()
      Deferred.doneUnsafe(previous, Effect.void)
    }
  }
}

/** Short, because a crashed server never replies, and waiting longer would only delay the retry. */
export const requestTimeoutMs = 2000

/** The error codes (`err_code`) of the JetStream API that Distri handles. */
export const codes = {
  accountFull: 10_002,
  noStorage: 10_047,
  streamExists: 10_058,
  streamNotFound: 10_059,
  wrongLastSequence: 10_071,
  notClustered: 10_074,
  storeFailed: 10_077,
  concurrentWrite: 10_164,
  maxBytesRequired: 10_113,
  maxBytesTooLarge: 10_122,
  tooManyRequests: 10_167
}

export class NatsError extends Data.TaggedError("NatsError")<{ readonly cause: Error }> {
  override get message() {
    // Without responders the NATS client says "jetstream is not enabled", which misleads during an election.
    return this.hasNoResponders ? "no responders" : this.cause.message
  }

  get code() {
    return this.cause instanceof JetStreamApiError ? this.cause.code : undefined
  }

  /**
   * No server received the request. The JetStream client wraps the `RequestError` only if it shares its copy of
   * `@nats-io/nats-core` with the transport.
   */
  get hasNoResponders() {
    return [this.cause, this.cause.cause].some(
      (each) => each instanceof RequestError && each.isNoResponders()
    )
  }

  /** Retrying cannot help: an operator has to change the credentials or the servers' setup. */
  get isPermanent() {
    return (
      this.cause instanceof AuthorizationError ||
      this.violation !== undefined ||
      this.code === codes.notClustered ||
      this.code === codes.maxBytesTooLarge ||
      this.code === codes.noStorage
    )
  }

  get violation() {
    return [this.cause, this.cause.cause].find((each) => each instanceof PermissionViolationError)
  }

  /** The account's quota or the stream's limit is reached. */
  get isFull() {
    return this.code === codes.accountFull || this.isStreamFull
  }

  get isStreamFull() {
    return this.code === codes.storeFailed && this.message === "maximum bytes exceeded"
  }
}

/** Runs a call of the NATS client as an Effect. */
export const attempt = <A>(call: () => Promise<A>) =>
  Effect.tryPromise({ try: call, catch: (cause) => new NatsError({ cause: cause as Error }) })

/** Like `attempt`, but fails once the connection is lost or replaced: no reply can arrive then (JS8). */
export const attemptWhileConnected = <A>({ changed }: ConnectionState, call: () => Promise<A>) =>
  Effect.raceFirst(
    Effect.andThen(changed, () => Effect.fail(new NatsError({ cause: new Error("disconnected") }))),
    attempt(call)
  )

export interface Connection {
  readonly nats: NatsConnection
  readonly connectionState: ConnectionState
  /** The management API for streams. */
  readonly api: StreamAPI
  readonly client: JetStreamClient
  readonly settings: Settings
}

export const open = Effect.fnUntraced(function* (
  settings: Settings,
  clientName: string
): Effect.fn.Return<Connection, JetStreamError, Scope.Scope> {
  const dial = attempt(() =>
    connect({
      name: clientName,
      timeout: requestTimeoutMs,
      pingInterval: requestTimeoutMs,
      maxReconnectAttempts: -1,
      reconnectTimeWait: 250,
      ignoreAuthErrorAbort: true,
      noAsyncTraces: true,
      ...settings.connection,
      servers: [...settings.servers]
    })
  )
  const nats = yield* Effect.acquireRelease(dial, (opened) =>
    Effect.ignore(attempt(() => opened.close()))
  ).pipe(retryAtStart(settings))
  const issues = serverIssues(nats.info!)
  if (issues.length > 0)
    return yield* failWithIssue(
      `the NATS server ${nats.getServer()} cannot keep the log: ${issues.join("; ")}`
    )
  // Without `checkAPI`, `jetstreamManager` sends no request, so it needs no retry.
  const options = { timeout: requestTimeoutMs, checkAPI: false }
  // The two packages may have different versions of this type.
  const shared = nats as unknown as Parameters<typeof jetstream>[0]
  const { streams: api } = yield* Effect.promise(() => jetstreamManager(shared, options))
  const connectionState = new ConnectionState()
  void connectionState.follow(nats)
  yield* logViolations(nats)
  return { nats, connectionState, api, client: jetstream(shared, options), settings }
})

/** Retries a transient `NatsError`, by default for longer than two JetStream elections of up to 9 s each. */
export const retry = <A, E, R>(
  self: Effect.Effect<A, E, R>,
  durationMs = 20_000
): Effect.Effect<A, E, R> =>
  Effect.retry(self, {
    schedule: Schedule.upTo(Schedule.spaced("200 millis"), { duration: durationMs }),
    while: (error): boolean => error instanceof NatsError && !error.isPermanent && !error.isFull
  })

/** Retries a startup step for `startTimeoutMs`, logs while it waits, and adds a remedy to the final error. */
export const retryAtStart =
  ({ replicas, servers, startTimeoutMs, stream }: Settings) =>
  <A, R>(self: Effect.Effect<A, NatsError | JetStreamError, R>) =>
    retry(self, startTimeoutMs).pipe(
      Effect.raceFirst(
        Effect.forever(
          Effect.delay(Effect.logInfo(`waiting for NATS at ${servers.join(", ")}`), "5 seconds")
        )
      ),
      Effect.catchTag("NatsError", (error) =>
        failWithIssue(
          `cannot use the stream ${stream} at ${servers.join(", ")} (${error.message}); ${remedyFor(error, replicas)}`
        )
      )
    )

const remedyFor = ({ code, isPermanent, message, violation }: NatsError, replicas: number) => {
  if (violation !== undefined) return remedy(violation)
  if (code === codes.maxBytesTooLarge)
    return "lower maxBytes: the stream of the snapshots asks for three times as much"
  if (code === codes.notClustered)
    return `num_replicas must be ${replicas}: run a cluster of ${replicas} servers, or set replicas to 1 for development`
  if (message.includes("insufficient storage"))
    return "raise max_file_store on the servers or max_file of the account, or lower maxBytes"
  return isPermanent
    ? "check the credentials, and the permissions of the NATS user"
    : "check the addresses, and that the servers are running with JetStream enabled"
}

// Names the permissions that the NATS user lacks (JS10). A server refuses a subscription, or a message
// without a request, only by a notice on the connection, so the caller would wait in silence.

/** Some subjects contain an id, so their number has no bound. */
const subjectsMax = 32

const remedy = ({ operation, subject }: PermissionViolationError): string =>
  `let the NATS user ${operation === "publish" ? "publish" : "subscribe"} to ${subject}`

/** Logs each refused subject once, until `nats` is closed. */
const logViolations = (nats: NatsConnection) =>
  Effect.map(Effect.context<never>(), (context) => {
    const logged = new Set<string>()
    const follow = async () => {
      for await (const status of nats.status()) {
        if (status.type !== "error" || !(status.error instanceof PermissionViolationError)) continue
        const { subject } = status.error
        if (logged.has(subject) || logged.size >= subjectsMax) continue
        logged.add(subject)
        Effect.runForkWith(context)(
          Effect.logError(`${consequenceOf(subject)}; ${remedy(status.error)}`)
        )
      }
    }
    void follow()
  })

const consequenceOf = (subject: string) => {
  if (subject.endsWith(".live.>"))
    return "this node polls for new entries, which delays writes by up to a second"
  if (subject.startsWith("$JS.API.STREAM.PURGE."))
    return "the stream cannot be compacted, so writes stop once it is full"
  if (subject.startsWith("$JS.API.STREAM.MSG.GET."))
    return "this node cannot read the stream, or check it for a rollback"
  return "NATS refuses a message that this node needs"
}
