/**
 * Keeps connections to the nodes of a cloud: finds them, dials them, notices when they break.
 *
 * It starts with the addresses it was given and learns the others from the reports that every node
 * sends. Addresses are dialled, and nodes are told apart by their names. Each node has at most one
 * connection, shared by all calls. A dial that failed is not repeated at once: until a pause is over,
 * 100 ms to 5 s, the answer is why it failed.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Random from "effect/Random"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { NodeTable } from "./NodeTable.ts"
import type { NodeId } from "../rpc/UpdateInfo.ts"
import type { Hello } from "../rpc/Handshake.ts"
import * as Address from "../transport/Address.ts"
import type { Transport } from "../transport/Transport.ts"
import { AddressBook, type Entry } from "./internal/addressBook.ts"
import * as Dial from "./internal/dial.ts"
import type * as ClientConnection from "../rpc/ClientConnection.ts"

/** Who this process is, and where it finds the first nodes. @category models */
export interface LinksOptions {
  /** Addresses to begin with. One that answers is enough. */
  readonly seeds: ReadonlyArray<Address.Address>
  readonly hello: Pick<Hello, "cluster" | "node">
}

/** An address and why it cannot be reached now. @category models */
export interface Unreachable {
  readonly address: Address.Address
  readonly why: ClientConnection.OpenError
}

/**
 * @category services
 * @since 0.1.0
 */
export class ConnectionPool extends Context.Service<
  ConnectionPool,
  {
    /** The nodes that are connected now. */
    readonly connected: () => ReadonlyMap<NodeId, ClientConnection.ClientConnection>
    /** Every address known: given, registered or reported. */
    readonly addresses: Effect.Effect<ReadonlySet<Address.Address>>
    readonly register: (address: Address.Address) => Effect.Effect<void>
    /** The node that answered at `address`, or that is said to be there. */
    readonly nodeAt: (address: string) => NodeId | undefined
    /** The node was heard: a pause before it is dialled again is over. */
    readonly heard: (node: string) => void
    /** Closes the connections to all other nodes, once their requests are answered. */
    readonly keepOnly?: (isNeeded: (node: NodeId) => boolean) => Effect.Effect<void>
    /** The connection to `address`, dialled if there is none. Callers share one attempt. */
    readonly to: (
      address: Address.Address
    ) => Effect.Effect<ClientConnection.ClientConnection, ClientConnection.OpenError>
    /**
     * The connection to the node of this name, wherever it is now; dialled if there is none. Fails with what
     * each of its addresses answered.
     */
    readonly node: (
      name: string
    ) => Effect.Effect<ClientConnection.ClientConnection, ReadonlyArray<Unreachable>>
    /**
     * Connects to one more node that is not in `exclude`, trying them one after the other. Fails
     * with what each answered when none can be reached.
     */
    readonly another: (
      exclude: ReadonlySet<NodeId>
    ) => Effect.Effect<ClientConnection.ClientConnection, ReadonlyArray<Unreachable>>
  }
>()("@distri/core/nodes/ConnectionPool") {
  static readonly layer = (
    options: LinksOptions
  ): Layer.Layer<ConnectionPool, never, NodeTable | Transport> =>
    Layer.effect(ConnectionPool, make(options))
}

/** After so long without an answer the next address is tried, too. */
const silentAfter = "1 second"

const make = Effect.fnUntraced(function* (options: LinksOptions) {
  const table = yield* NodeTable
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const book = new AddressBook(options.seeds)
  const dial = yield* Dial.make(options.hello, book, nowMs)

  /** Adds what the table has learned since. Who has been silent for long was perhaps only not asked. */
  const learn = Effect.map(SubscriptionRef.get(table.nodes), (nodes) => {
    const now = nowMs()
    // Where one node was, another one may be now.
    const views = Array.from(nodes.values()).toSorted((a, b) => a.heardAtMs - b.heardAtMs)
    for (const { info } of views) {
      if (info.node !== options.hello.node && (book.has(info.address) || Address.is(info.address)))
        book.reported(info.address, info.node, now)
    }
    book.forget(now)
  })

  /** The first of them that answers, tried one after the other. One that keeps silent holds up none. */
  const firstOf = Effect.fnUntraced(function* (
    entries: ReadonlyArray<Entry>,
    isWanted: (node: NodeId) => boolean
  ) {
    const unreachable: Array<Unreachable> = []
    const silent: Array<Entry> = []
    const ask = (entry: Entry) =>
      dial(entry).pipe(
        Effect.tapError((why) =>
          Effect.sync(() => unreachable.push({ address: entry.address, why }))
        ),
        Effect.filterOrFail(({ node }) => isWanted(node))
      )
    for (const entry of entries) {
      const answer = yield* Effect.timeoutOption(Effect.result(ask(entry)), silentAfter)
      if (answer._tag === "None") silent.push(entry)
      else if (answer.value._tag === "Success") return answer.value.success
    }
    if (silent.length === 0) return yield* Effect.fail(unreachable)
    return yield* Effect.mapError(Effect.raceAll(silent.map(ask)), () => unreachable)
  })

  const another = Effect.fnUntraced(function* (exclude: ReadonlySet<NodeId>) {
    yield* learn
    const isKnown = (node: NodeId) => exclude.has(node) || book.links.has(node)
    const free = book.entries.filter(
      ({ link, node }) => link === undefined && (node === undefined || !isKnown(node))
    )
    // In random order, or every client would crowd the first node of the list; those that failed
    // come last.
    const candidates = (yield* Random.shuffle(free)).toSorted((a, b) => a.failures - b.failures)
    return yield* firstOf(candidates, () => true)
  })

  const node = Effect.fnUntraced(function* (name: string) {
    const open = book.links.get(name as NodeId)
    if (open !== undefined) return open
    yield* learn
    return yield* firstOf(book.placesOf(name, nowMs()), (found) => found === name)
  })

  return ConnectionPool.of({
    connected: () => book.links,
    node,
    nodeAt: (address) => book.nodeAt(address),
    addresses: Effect.map(learn, () => new Set(book.entries.map(({ address }) => address))),
    register: (address) => Effect.sync(() => book.keep(address)),
    heard: (node) => {
      const [home] = book.placesOf(node, nowMs())
      if (home !== undefined) book.heard(home, nowMs())
    },
    keepOnly: Effect.fnUntraced(function* (isNeeded) {
      for (const { link, release } of book.entries)
        if (link !== undefined && release !== undefined && !isNeeded(link.node)) yield* release
    }),
    to: (address) => Effect.suspend(() => dial(book.entry(address, nowMs()))),
    another
  })
})
