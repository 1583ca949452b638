/** Opens the connections of a ConnectionPool, feeds their reports to the NodeTable, and closes them. */
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as SubscriptionRef from "effect/SubscriptionRef"
import {
  type ClientConnection,
  open as openConnection,
  type OpenError
} from "../wire/ClientConnection.ts"
import { nodeEntry as denyListEntry } from "../request/DenyList.ts"
import { byDefault, ProvidedDenyList } from "../request/providedDenyList.ts"
import type { NodeId, UpdateInfo } from "../wire/UpdateInfo.ts"
import { DialFailed, Transport } from "../transport/Transport.ts"
import type { Unreachable } from "./ConnectionPool.ts"
import type { NameRegistry } from "./NameRegistry.ts"
import { NodeTable } from "./NodeTable.ts"
import { type AddressBook, backoffError, type Entry } from "./addressBook.ts"
import type { Introduction } from "../wire/Handshake.ts"

/** The key of `NameRegistry`. The class would bring its layer into every client, and only a node has one. */
const Names = Context.Service<NameRegistry, NameRegistry["Service"]>(
  "@distri/core/nodes/Names" satisfies typeof NameRegistry.key
)

/** How long a dial waits for the node's first report before it returns the connection anyway. */
const firstReportTimeout = "5 seconds"
/** A connection must last this long to reset the backoff, so a flapping node is dialled less often. */
const stableAfter = "5 seconds"

const mismatchTags: ReadonlySet<string> = new Set([
  "VersionMismatch",
  "FrameTooLarge",
  "HelloRefused"
])

/** Whether the server belongs to another cloud, has another key or version, or is not a Distri node. */
const isMismatch = (error: OpenError): boolean =>
  error._tag === "DialFailed" ? error.isMismatch === true : mismatchTags.has(error._tag)

/** Returns the function that connects to an address. Concurrent callers share one dial. */
export const makeDial = Effect.fnUntraced(function* (
  hello: Introduction,
  book: AddressBook,
  nowMs: () => number,
  oldRelease: Deferred.Deferred<Unreachable>
) {
  const open = yield* makeOpen(hello, book, nowMs)
  // A latch that signals that another node has this node's name on its deny list.
  const selfDenied = ((yield* ProvidedDenyList) ?? byDefault.list)?.selfDenied
  const isOwnNameRefused = (error: OpenError) =>
    error._tag === "HelloRefused" &&
    hello.node !== undefined &&
    error.name === denyListEntry(hello.node)
  const scope = yield* Effect.scope

  const runDial = (entry: Entry, pendingDial: Deferred.Deferred<ClientConnection, OpenError>) =>
    open(entry).pipe(
      Effect.tapError((error) =>
        Effect.suspend(() => {
          const wasMismatch = entry.lastError !== undefined && isMismatch(entry.lastError)
          book.recordFailure(entry, error, nowMs())
          if (isOwnNameRefused(error)) selfDenied?.openUnsafe()
          if (error._tag === "VersionMismatch" && ["the release", "protocol"].includes(error.what))
            Deferred.doneUnsafe(oldRelease, Effect.succeed({ address: entry.address, error }))
          // Only nodes log the mismatch. A client gets it as the error of its calls.
          return hello.node !== undefined && isMismatch(error) && !wasMismatch
            ? Effect.logWarning(`this node cannot connect to ${entry.address}: ${error.message}`)
            : Effect.void
        })
      ),
      Effect.onExit((exit) =>
        Effect.sync(() => {
          entry.pendingDial = undefined
          Deferred.doneUnsafe(pendingDial, exit)
        })
      )
    )

  const isClientRejected = (error: OpenError) =>
    hello.node === undefined && error._tag === "HelloRefused" && error.passes !== true

  const dialNow = (entry: Entry): Effect.Effect<ClientConnection, OpenError> =>
    Effect.suspend(() => {
      if (entry.connection !== undefined) return Effect.succeed(entry.connection)
      if (entry.pendingDial !== undefined) return Deferred.await(entry.pendingDial)
      const pendingDial = Deferred.makeUnsafe<ClientConnection, OpenError>()
      entry.pendingDial = pendingDial
      // Forked, so that interrupting one caller does not cancel the dial for the others.
      return Effect.andThen(
        Effect.forkIn(runDial(entry, pendingDial), scope),
        Deferred.await(pendingDial)
      )
    })

  return (entry: Entry, isBackground = false): Effect.Effect<ClientConnection, OpenError> =>
    Effect.suspend(() => {
      if (entry.connection !== undefined) return Effect.succeed(entry.connection)
      const error = backoffError(entry, nowMs())
      // A dial in progress, or the last one, may have had earlier credentials.
      const earlier = entry.pendingDial
        ? Deferred.await(entry.pendingDial)
        : error && Effect.fail(error)
      if (earlier === undefined) return dialNow(entry)
      return isBackground
        ? earlier
        : Effect.catchIf(earlier, isClientRejected, () => Effect.delay(dialNow(entry), redialAfter))
    })
})

/** Limits the rate at which the calls of a rejected client dial. */
const redialAfter = "50 millis"

/**
 * The ways to end a connection: it is lost, it is no longer needed, its node drains, or `NameRegistry`
 * rejects its node, as after a name conflict.
 */
const makeDisconnect = Effect.fnUntraced(function* (book: AddressBook, nowMs: () => number) {
  const table = yield* NodeTable
  const scope = yield* Effect.scope

  const onLost = (entry: Entry, connection: ClientConnection, connectionScope: Scope.Closeable) =>
    Effect.suspend(() => {
      const wasInUse = entry.connection === connection
      book.recordDisconnect(entry, connection, nowMs())
      const { address } = entry
      const error = new DialFailed({ address, reason: "the connection broke a moment ago" })
      if (wasInUse) book.recordFailure(entry, error, nowMs())
      return Effect.andThen(table.broke(connection.node), Scope.close(connectionScope, Exit.void))
    })

  /** For a draining or rejected node. The pool closes first, so it sends nothing while the node closes. */
  const releaseAndBackOff = (
    entry: Entry,
    connection: ClientConnection,
    connectionScope: Scope.Closeable
  ) =>
    Effect.suspend(() => {
      if (entry.connection !== connection) return Effect.void
      const { address } = entry
      book.recordFailure(
        entry,
        new DialFailed({ address, reason: "the node is shutting down" }),
        nowMs()
      )
      return release(entry, connection, connectionScope)
    })

  /** Stops using the connection, and closes it once the pending replies have arrived. */
  const release = (entry: Entry, connection: ClientConnection, connectionScope: Scope.Closeable) =>
    Effect.suspend(() => {
      book.recordDisconnect(entry, connection, nowMs())
      const close = Effect.andThen(connection.awaitIdle, Scope.close(connectionScope, Exit.void))
      return Effect.asVoid(Effect.forkIn(close, scope))
    })

  return { releaseAndBackOff, onLost, release }
})

/** Returns the function that opens one connection, feeds its reports to the NodeTable, and watches it. */
const makeOpen = Effect.fnUntraced(function* (
  hello: Introduction,
  book: AddressBook,
  nowMs: () => number
) {
  const table = yield* NodeTable
  /** Detects two processes with the same node name. Undefined in a client. */
  const nameRegistry = Option.getOrUndefined(yield* Effect.serviceOption(Names))
  const transport = yield* Transport
  const denyList = yield* ProvidedDenyList
  const scope = yield* Effect.scope
  const { releaseAndBackOff, onLost, release } = yield* makeDisconnect(book, nowMs)

  return Effect.fnUntraced(function* (entry: Entry) {
    const connectionScope = yield* Scope.fork(scope)
    const firstReport = yield* Deferred.make<void>()
    let connection: ClientConnection | undefined
    // A report of a draining or rejected node causes a disconnect, possibly before `connection` is set.
    let shouldDisconnect = false
    let rejectionError: DialFailed | undefined
    const disconnect = Effect.suspend(() => {
      shouldDisconnect = true
      return connection === undefined
        ? Effect.void
        : releaseAndBackOff(entry, connection, connectionScope)
    })
    // `from` is the node at the other end. It also forwards reports about other nodes.
    const onReport = Effect.fnUntraced(function* (info: UpdateInfo, ageMs: number, from: NodeId) {
      const rejection = nameRegistry?.rejectionReason(info)
      if (rejection !== undefined && info.node === from) {
        rejectionError = new DialFailed({ address: entry.address, reason: rejection })
        yield* disconnect
      }
      yield* Deferred.succeed(firstReport, undefined)
      if (rejection !== undefined) return
      // A report under this node's own name stays out of the table, but may reveal a name conflict.
      if (info.node === hello.node)
        return yield* nameRegistry?.checkOwnName(info, from) ?? Effect.void
      if (hello.node === undefined && hasRestarted(table, info))
        book.resetBackoff(info.node, nowMs())
      yield* table.report(info, ageMs)
      // Only clients disconnect from a draining node. Nodes replicate the log with it until it has left.
      if (hello.node !== undefined) return
      // Disconnect only if the report is about the connected node itself.
      if (info.node !== from || info.state !== "draining") return
      yield* disconnect
    })
    connection = yield* openConnection(entry.address, hello, onReport, table.heard).pipe(
      // Placement cannot choose the node before its first report has arrived.
      Effect.tap(() => Effect.timeoutOption(Deferred.await(firstReport), firstReportTimeout)),
      Scope.provide(connectionScope),
      Effect.provideService(Transport, transport),
      Effect.provideService(ProvidedDenyList, denyList),
      Effect.onError(() => Scope.close(connectionScope, Exit.void))
    )
    if (rejectionError !== undefined)
      return yield* Effect.andThen(Scope.close(connectionScope, Exit.void), rejectionError)
    // A node sends its own report before any request, so that the other node can detect a name conflict.
    if (nameRegistry !== undefined) yield* Effect.ignore(connection.sendReport(nameRegistry.self))
    book.recordConnect(entry, connection)
    yield* Effect.forkIn(
      Effect.delay(resetFailuresIfConnected(entry, connection), stableAfter),
      scope
    )
    const lossWatcher = yield* Effect.forkIn(
      Effect.andThen(connection.closed, onLost(entry, connection, connectionScope)),
      scope
    )
    entry.release = Effect.andThen(
      Fiber.interrupt(lossWatcher),
      release(entry, connection, connectionScope)
    )
    if (shouldDisconnect) yield* releaseAndBackOff(entry, connection, connectionScope)
    return connection
  })
})

const resetFailuresIfConnected = (entry: Entry, connection: ClientConnection) =>
  Effect.sync(() => {
    if (entry.connection === connection) entry.failures = 0
  })

/** A restarted node dials the other nodes, but a client learns of it only from a forwarded report. */
const hasRestarted = ({ nodes }: NodeTable["Service"], { incarnation, node }: UpdateInfo) =>
  incarnation > (SubscriptionRef.getUnsafe(nodes).get(node)?.info.incarnation ?? Infinity)
