/** The state of a ConnectionPool: the known addresses, each with its connection or its dial backoff. */
import type * as Deferred from "effect/Deferred"
import type * as Effect from "effect/Effect"
import type { NodeId } from "../wire/UpdateInfo.ts"
import { type Address, is as isAddress } from "../transport/Address.ts"
import type { ClientConnection, OpenError } from "../wire/ClientConnection.ts"

export interface Entry {
  readonly address: Address
  /** The node that answered at this address, or that advertises it in its UpdateInfo. */
  node: NodeId | undefined
  connection: ClientConnection | undefined
  /**
   * Closes `connection` once its requests are answered, without starting a backoff. Absent until the first
   * connection is open.
   */
  release?: Effect.Effect<void>
  /** The result of the dial in progress, which concurrent callers share. */
  pendingDial: Deferred.Deferred<ClientConnection, OpenError> | undefined
  /**
   * Each failed dial or lost connection doubles the backoff, which ends at `nextDialMs`. `ConnectionPool`
   * resets the count once a new connection has stayed open for a while.
   */
  failures: number
  nextDialMs: number
  lastError: OpenError | undefined
  /** When the address was last advertised or reached. `Infinity` for permanent ones, such as the seeds. */
  lastUsedMs: number
}

const backoffMinMs = 100
const backoffMaxMs = 5000
/** Long enough to reconnect to a machine that is repaired overnight. */
const forgetAfterMs = 24 * 3600 * 1000

export class AddressBook {
  readonly #entries = new Map<Address, Entry>()
  readonly #connections = new Map<NodeId, ClientConnection>()
  /** The address that each node advertised most recently. */
  readonly #advertised = new Map<string, Address>()

  constructor(seeds: ReadonlyArray<Address>) {
    for (const seed of seeds) this.addPermanent(seed)
  }

  get entries(): ReadonlyArray<Entry> {
    return Array.from(this.#entries.values())
  }

  /** The connections that can be used, by node. */
  get connections(): ReadonlyMap<NodeId, ClientConnection> {
    return this.#connections
  }

  /** A known address is valid, so callers can use this to avoid parsing `address` again. */
  has(address: string): address is Address {
    return this.#entries.has(address as Address)
  }

  nodeAt(address: string): NodeId | undefined {
    return this.#entries.get(address as Address)?.node
  }

  /** Adds an address that is never forgotten. */
  addPermanent(address: Address): void {
    this.getOrAdd(address, Infinity).lastUsedMs = Infinity
  }

  /** Records that `node` advertises `address`. An open connection takes precedence for `Entry.node`. */
  recordAdvertised(address: Address, node: NodeId, nowMs: number): void {
    const entry = this.getOrAdd(address, nowMs)
    if (entry.connection === undefined) entry.node = node
    this.#advertised.set(node, address)
    this.#touch(entry, nowMs)
  }

  /**
   * The addresses at which to look for `node`, the advertised one first. If `node` has advertised none, its
   * name stands in for that address and is added to the book; if the name is no address, the list is empty.
   */
  entriesOf(node: string, nowMs: number): ReadonlyArray<Entry> {
    const advertised = this.#advertised.get(node) ?? (isAddress(node) ? node : undefined)
    if (advertised === undefined) return []
    const first = this.getOrAdd(advertised, nowMs)
    first.node ??= node as NodeId
    const others = this.entries.filter((entry) => entry !== first && entry.node === node)
    return [first, ...others.toSorted((a, b) => a.failures - b.failures)]
  }

  /**
   * Removes addresses that were unused for a day. While no node is connected, keeps them all: any of them may
   * be the only way back to the cloud.
   */
  pruneUnused(nowMs: number): void {
    if (this.#connections.size === 0) return
    for (const [address, { pendingDial, connection, lastUsedMs }] of this.#entries) {
      const isIdle = connection === undefined && pendingDial === undefined
      if (isIdle && nowMs - lastUsedMs > forgetAfterMs) this.#entries.delete(address)
    }
    for (const [node, advertised] of this.#advertised)
      if (!this.#entries.has(advertised)) this.#advertised.delete(node)
  }

  /** Returns the entry of `address`, and creates it if it is missing. */
  getOrAdd(address: Address, nowMs: number): Entry {
    const existing = this.#entries.get(address)
    if (existing !== undefined) return existing
    const entry: Entry = {
      address,
      node: undefined,
      connection: undefined,
      pendingDial: undefined,
      failures: 0,
      nextDialMs: 0,
      lastError: undefined,
      lastUsedMs: nowMs
    }
    this.#entries.set(address, entry)
    return entry
  }

  recordConnect(entry: Entry, connection: ClientConnection): void {
    entry.node = connection.node
    entry.connection = connection
    entry.lastError = undefined
    this.#connections.set(connection.node, connection)
  }

  recordDisconnect(entry: Entry, connection: ClientConnection, nowMs: number): void {
    this.#touch(entry, nowMs)
    if (entry.connection === connection) entry.connection = undefined
    if (this.#connections.get(connection.node) === connection)
      this.#connections.delete(connection.node)
  }

  /** Call it when `node` is known to be alive. Applies to the address that it advertises. */
  resetBackoff(node: string, nowMs: number): void {
    const [entry] = this.entriesOf(node, nowMs)
    if (entry === undefined) return
    this.#touch(entry, nowMs)
    entry.failures = 0
    entry.nextDialMs = 0
  }

  /** Records a failure and starts an exponential backoff. */
  recordFailure(entry: Entry, lastError: OpenError, nowMs: number): void {
    entry.lastError = lastError
    entry.nextDialMs = nowMs + Math.min(backoffMinMs * 2 ** entry.failures, backoffMaxMs)
    entry.failures++
  }

  /** A permanent entry keeps its `Infinity`. */
  #touch(entry: Entry, nowMs: number): void {
    entry.lastUsedMs = Math.max(entry.lastUsedMs, nowMs)
  }
}

/** Returns the last error of `entry` while its backoff lasts. */
export const backoffError = (
  { nextDialMs, lastError }: Entry,
  nowMs: number
): OpenError | undefined => (nextDialMs > nowMs ? lastError : undefined)
