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
import * as Layer from "effect/Layer"
import * as Random from "effect/Random"
import * as SubscriptionRef from "effect/SubscriptionRef"
import type { ClientConnection, OpenError } from "../wire/ClientConnection.ts"
import type { NodeId } from "../wire/UpdateInfo.ts"
import * as Address from "../transport/Address.ts"
import type { Transport } from "../transport/Transport.ts"
import { AddressBook, type Entry } from "./addressBook.ts"
import { makeDial } from "./dial.ts"
import { NodeTable } from "./NodeTable.ts"
import type { Introduction } from "../wire/Handshake.ts"

/** The identity of this process, and the first addresses to dial. */
export interface ConnectionPoolOptions {
  /** The initial addresses. One reachable node is enough. */
  readonly seeds: ReadonlyArray<Address.Address>
  /** Sent in the handshake: the cloud's name (`cluster`), and the node's name if this process is a node. */
  readonly hello: Introduction
}

/** An address and why it cannot be reached now. */
export interface Unreachable {
  readonly address: Address.Address
  readonly error: OpenError
}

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
    /** Closes the connections to nodes that are not needed, once their pending requests have completed. */
    readonly keepOnly: (isNeeded: (node: NodeId) => boolean) => Effect.Effect<void>
    /** Succeeds once a dial has found a node of a release that is too old (CL28). */
    readonly awaitOldRelease: Effect.Effect<Unreachable>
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
  const oldRelease = Deferred.makeUnsafe<Unreachable>()
  const dial = yield* makeDial(options.hello, book, nowMs, oldRelease)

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
    awaitOldRelease: Deferred.await(oldRelease),
    connected: () => book.connections,
    connectToNode,
    nodeAt: (address) => book.nodeAt(address),
    addresses: Effect.map(syncAddresses, () => new Set(book.entries.map(({ address }) => address))),
    register: (address) => Effect.sync(() => book.addPermanent(address)),
    resetBackoff: (node) => book.resetBackoff(node, nowMs()),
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
