/**
 * The addresses a process knows, and what became of the attempts to connect to each.
 */
import type * as Deferred from "effect/Deferred"
import type * as Effect from "effect/Effect"
import type { NodeId } from "../../rpc/UpdateInfo.ts"
import { type Address, is } from "../../transport/Address.ts"
import type { ClientConnection, OpenError } from "../../rpc/ClientConnection.ts"

export interface Entry {
  readonly address: Address
  /** The node that answered there, or that reported the address. */
  node: NodeId | undefined
  connection: ClientConnection | undefined
  /** Closes `connection` once its requests are answered. The node does not count as lost. */
  release?: Effect.Effect<void>
  dialing: Deferred.Deferred<ClientConnection, OpenError> | undefined
  failures: number
  nextDialMs: number
  why: OpenError | undefined
  /** When somebody last reported it, or was reached there. Given ones: always. */
  usedMs: number
}

const backoffMinMs = 100
const backoffMaxMs = 5000
/** Long enough for a machine that is mended tomorrow. */
const forgetAfterMs = 24 * 3600 * 1000

export class AddressBook {
  readonly #entries = new Map<Address, Entry>()
  readonly #connections = new Map<NodeId, ClientConnection>()
  /** What each node said last of itself. */
  readonly #advertised = new Map<string, Address>()

  constructor(seeds: ReadonlyArray<Address>) {
    for (const seed of seeds) this.keep(seed)
  }

  get entries(): ReadonlyArray<Entry> {
    return Array.from(this.#entries.values())
  }

  /** The connections that can be used, by node. */
  get connections(): ReadonlyMap<NodeId, ClientConnection> {
    return this.#connections
  }

  /** Much cheaper than parsing `address` again. */
  has(address: string): address is Address {
    return this.#entries.has(address as Address)
  }

  nodeAt(address: string): NodeId | undefined {
    return this.#entries.get(address as Address)?.node
  }

  /** An address that was given is never forgotten. */
  keep(address: Address): void {
    this.entry(address, Infinity).usedMs = Infinity
  }

  /** A report says that `node` is there. Which node answered there is known better. */
  reported(address: Address, node: NodeId, nowMs: number): void {
    const entry = this.entry(address, nowMs)
    if (entry.connection === undefined) entry.node = node
    this.#advertised.set(node, address)
    this.#touch(entry, nowMs)
  }

  /** Where `node` may be: first the address that it reports. A name of which nothing was heard may be one. */
  entriesOf(node: string, nowMs: number): ReadonlyArray<Entry> {
    const advertised = this.#advertised.get(node) ?? (is(node) ? node : undefined)
    if (advertised === undefined) return []
    const first = this.entry(advertised, nowMs)
    first.node ??= node as NodeId
    const others = this.entries.filter((entry) => entry !== first && entry.node === node)
    return [first, ...others.toSorted((a, b) => a.failures - b.failures)]
  }

  /**
   * Lets go of addresses that nobody has used for a day. Who reaches no node at all keeps them: one of them
   * may come back.
   */
  forget(nowMs: number): void {
    if (this.#connections.size === 0) return
    for (const [address, { dialing, connection, usedMs }] of this.#entries) {
      const isIdle = connection === undefined && dialing === undefined
      if (isIdle && nowMs - usedMs > forgetAfterMs) this.#entries.delete(address)
    }
    for (const [node, advertised] of this.#advertised)
      if (!this.#entries.has(advertised)) this.#advertised.delete(node)
  }

  /** The entry of `address`; a new one when it was not known. */
  entry(address: Address, nowMs: number): Entry {
    const known = this.#entries.get(address)
    if (known !== undefined) return known
    const entry: Entry = {
      address,
      node: undefined,
      connection: undefined,
      dialing: undefined,
      failures: 0,
      nextDialMs: 0,
      why: undefined,
      usedMs: nowMs
    }
    this.#entries.set(address, entry)
    return entry
  }

  connected(entry: Entry, connection: ClientConnection): void {
    entry.node = connection.node
    entry.connection = connection
    entry.why = undefined
    this.#connections.set(connection.node, connection)
  }

  disconnected(entry: Entry, connection: ClientConnection, nowMs: number): void {
    this.#touch(entry, nowMs)
    if (entry.connection === connection) entry.connection = undefined
    if (this.#connections.get(connection.node) === connection)
      this.#connections.delete(connection.node)
  }

  /** Somebody is there: it may be dialled at once. */
  heard(entry: Entry, nowMs: number): void {
    this.#touch(entry, nowMs)
    entry.failures = 0
    entry.nextDialMs = 0
  }

  /** Starts a pause, longer each time. */
  failed(entry: Entry, why: OpenError, nowMs: number): void {
    entry.why = why
    entry.nextDialMs = nowMs + Math.min(backoffMinMs * 2 ** entry.failures, backoffMaxMs)
    entry.failures++
  }

  #touch(entry: Entry, nowMs: number): void {
    entry.usedMs = Math.max(entry.usedMs, nowMs)
  }
}

/** Why `entry` is not dialled now, during its pause. */
export const backoffError = ({ nextDialMs, why }: Entry, nowMs: number): OpenError | undefined =>
  nextDialMs > nowMs ? why : undefined
