/**
 * Finds the nodes of a cloud, keeps connections to them, and notices when a connection breaks.
 *
 * The pool starts with the seed addresses and discovers the others from the nodes' reports (UpdateInfo). It
 * identifies a node by name, not by address, and all calls to a node share one connection. After a failed
 * dial the address is in backoff (100 ms to 5 s), and further dials fail immediately with the same error.
 * A client's rejection is the exception: it ends a call, so it must not be one from before a login (GW15).
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Scope from "effect/Scope"
import * as SubscriptionRef from "effect/SubscriptionRef"
import {
  type ClientConnection,
  open as openConnection,
  type OpenError
} from "../rpc/ClientConnection.ts"
import type { Hello } from "../rpc/Handshake.ts"
import { CurrentDenyList, nodeEntry as denyListEntry } from "../rpc/DenyList.ts"
import type { NodeId, UpdateInfo } from "../rpc/UpdateInfo.ts"
import * as Address from "../transport/Address.ts"
import { Transport, DialFailed } from "../transport/Transport.ts"
import { AddressBook, type Entry, backoffError } from "./internal/addressBook.ts"
import { NameRegistry } from "./NameRegistry.ts"
import { NodeTable } from "./NodeTable.ts"

/** The identity of this process, and the first addresses to dial. @category models */
export interface ConnectionPoolOptions {
  /** The initial addresses. One reachable node is enough. */
  readonly seeds: ReadonlyArray<Address.Address>
  /** Sent in the handshake: the cloud's name (`cluster`), and the node's name if this process is a node. */
  readonly hello: Pick<Hello, "cluster" | "node">
}

/** An address and why it cannot be reached now. @category models */
export interface Unreachable {
  readonly address: Address.Address
  readonly error: OpenError
}

/**
 * @category services
 * @since 0.1.0
 */
export class ConnectionPool extends Context.Service<
  ConnectionPool,
  {
    /** The nodes that are connected now. */
    readonly connected: () => ReadonlyMap<NodeId, ClientConnection>
    /** All known addresses: seeds, registered and discovered ones. */
    readonly addresses: Effect.Effect<ReadonlySet<Address.Address>>
    /** Adds an address that the pool never forgets. */
    readonly register: (address: Address.Address) => Effect.Effect<void>
    /** The node that answered at `address`, or that advertises it. */
    readonly nodeAt: (address: string) => NodeId | undefined
    /** Resets the dial backoff of a node from which a message has arrived. */
    readonly resetBackoff: (node: string) => void
    /**
     * Closes the connections to nodes that are not needed, once their pending requests have completed.
     * `ConnectionPool.layer` always provides it; a test double may omit it.
     */
    readonly keepOnly?: (isNeeded: (node: NodeId) => boolean) => Effect.Effect<void>
    /** The connection to `address`, dialled if there is none. Callers share one attempt. */
    readonly connect: (address: Address.Address) => Effect.Effect<ClientConnection, OpenError>
    /**
     * The connection to the node with this name, dialled if there is none. Fails with the dial error of each
     * of the node's addresses.
     */
    readonly connectToNode: (
      name: string
    ) => Effect.Effect<ClientConnection, ReadonlyArray<Unreachable>>
    /**
     * Dials the addresses that are not known to belong to a connected node or to one in `exclude`, and
     * returns the first connection. If none can be reached, fails with the dial error of each address.
     * `isBackground`: no call waits for it, so the backoff also applies after a rejection.
     */
    readonly connectToAnother: (
      exclude: ReadonlySet<NodeId>,
      options?: { readonly isBackground?: boolean }
    ) => Effect.Effect<ClientConnection, ReadonlyArray<Unreachable>>
  }
>()("@distri/core/nodes/ConnectionPool") {
  static readonly layer = (
    options: ConnectionPoolOptions
  ): Layer.Layer<ConnectionPool, never, NodeTable | Transport> =>
    Layer.effect(ConnectionPool, make(options))
}

/** If a dial takes longer than this, the next address is dialled in parallel. */
const nextAddressAfter = "1 second"

const make = Effect.fnUntraced(function* (options: ConnectionPoolOptions) {
  const table = yield* NodeTable
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const book = new AddressBook(options.seeds)
  const dial = yield* makeDial(options.hello, book, nowMs)

  /**
   * Copies addresses from the NodeTable. Includes nodes without a recent report: they may be alive, but not
   * connected to this process.
   */
  const syncAddresses = Effect.map(SubscriptionRef.get(table.nodes), (nodes) => {
    const now = nowMs()
    // Oldest report first: if two nodes have used one address, the newer report wins.
    const views = Array.from(nodes.values()).toSorted((a, b) => a.heardAtMs - b.heardAtMs)
    for (const { info } of views) {
      if (info.node === options.hello.node) continue
      // An address in the book is valid, so only a new one is parsed.
      if (book.has(info.address) || Address.is(info.address))
        book.recordAdvertised(info.address, info.node, now)
    }
    book.pruneUnused(now)
  })

  const connectToAnother = Effect.fnUntraced(function* (
    exclude: ReadonlySet<NodeId>,
    { isBackground = false } = {}
  ) {
    yield* syncAddresses
    const isEligible = (node: NodeId) => !exclude.has(node) && !book.connections.has(node)
    const eligible = book.entries.filter(
      ({ connection, node }) => connection === undefined && (node === undefined || isEligible(node))
    )
    // Shuffle, so that clients do not all connect to the first node. Addresses with failures come last.
    const candidates = (yield* Random.shuffle(eligible)).toSorted((a, b) => a.failures - b.failures)
    return yield* dialFirst(
      (entry) => dial(entry, isBackground),
      candidates,
      () => true
    )
  })

  const connectToNode = Effect.fnUntraced(function* (name: string) {
    const existing = book.connections.get(name as NodeId)
    if (existing !== undefined) return existing
    yield* syncAddresses
    return yield* dialFirst(dial, book.entriesOf(name, nowMs()), (found) => found === name)
  })

  return ConnectionPool.of({
    connected: () => book.connections,
    connectToNode,
    nodeAt: (address) => book.nodeAt(address),
    addresses: Effect.map(syncAddresses, () => new Set(book.entries.map(({ address }) => address))),
    register: (address) => Effect.sync(() => book.addPermanent(address)),
    resetBackoff: (node) => {
      // The first entry is the address that the node advertises.
      const [advertised] = book.entriesOf(node, nowMs())
      if (advertised !== undefined) book.resetBackoff(advertised, nowMs())
    },
    keepOnly: Effect.fnUntraced(function* (isNeeded) {
      for (const { connection, release } of book.entries)
        if (connection !== undefined && release !== undefined && !isNeeded(connection.node))
          yield* release
    }),
    connect: (address) => Effect.suspend(() => dial(book.getOrAdd(address, nowMs()))),
    connectToAnother
  })
})

/** Dials `entries` in order, `nextAddressAfter` apart at most, and returns the first wanted connection. */
const dialFirst = Effect.fnUntraced(function* (
  dial: (entry: Entry) => Effect.Effect<ClientConnection, OpenError>,
  entries: ReadonlyArray<Entry>,
  isWanted: (node: NodeId) => boolean
) {
  const unreachable: Array<Unreachable> = []
  const slowEntries: Array<Entry> = []
  const tryDial = (entry: Entry) =>
    dial(entry).pipe(
      Effect.tapError((error) =>
        Effect.sync(() => unreachable.push({ address: entry.address, error }))
      ),
      Effect.filterOrFail(({ node }) => isWanted(node))
    )
  for (const entry of entries) {
    const result = yield* Effect.timeoutOption(Effect.result(tryDial(entry)), nextAddressAfter)
    if (result._tag === "None") slowEntries.push(entry)
    else if (result.value._tag === "Success") return result.value.success
  }
  if (slowEntries.length === 0) return yield* Effect.fail(unreachable)
  // The timeout does not cancel a dial, so `tryDial` joins it if it is still running.
  return yield* Effect.mapError(Effect.raceAll(slowEntries.map(tryDial)), () => unreachable)
})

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
const makeDial = Effect.fnUntraced(function* (
  hello: Pick<Hello, "cluster" | "node">,
  book: AddressBook,
  nowMs: () => number
) {
  const open = yield* makeOpen(hello, book, nowMs)
  // A latch that signals that another node has this node's name on its deny list.
  const { selfDenied } = yield* CurrentDenyList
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
          if (isOwnNameRefused(error)) selfDenied.openUnsafe()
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
  hello: Pick<Hello, "cluster" | "node">,
  book: AddressBook,
  nowMs: () => number
) {
  const table = yield* NodeTable
  /** Detects two processes with the same node name. Undefined in a client. */
  const nameRegistry = Option.getOrUndefined(yield* Effect.serviceOption(NameRegistry))
  const transport = yield* Transport
  const denyList = yield* CurrentDenyList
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
      Effect.provideService(CurrentDenyList, denyList),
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
