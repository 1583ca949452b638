/**
 * Keeps what was recently loaded, within a memory limit: documents and the pages that mutations read, which the changes
 * keep current, and the answers to other requests, which hold for one version of their collection.
 */
import type { Stored } from "@distri/store/state/State"
import { RecentChanges } from "./currentPages.ts"
import type { ChangedKeys } from "./vectorPages.ts"

/** A document, or its absence, at all versions from `from` to `to`. */
export interface Known {
  readonly stored: Stored | null
  readonly from: number
  /** `Infinity` if the node has seen no later change. */
  readonly to: number
  /** The option of the collection by which `stored` expires. */
  readonly expires: string | undefined
}

interface Slot {
  readonly value: unknown
  readonly bytes: number
}

const slotBytes = 200
const smallBytes = 2048
const recentShare = 1 / 8

/** A value that is not used while half of the memory is filled is forgotten. */
export class Cache {
  /** By the numbers of a collection and of its index on `$vector`, once that has been searched. */
  readonly changedKeys = new Map<number, Map<number, ChangedKeys>>()
  readonly recent: RecentChanges
  /** The numbers of the collections from which a mutation in a slot has loaded a document by its id. */
  readonly readById = new Set<number>()
  readonly #halfBytes: number
  #young = new Map<string, Slot>()
  #old = new Map<string, Slot>()
  #youngBytes = 0

  constructor(maxBytes: number) {
    this.recent = new RecentChanges(maxBytes * recentShare)
    this.#halfBytes = (maxBytes * (1 - recentShare)) / 2
  }

  get<A>(key: string): A | undefined {
    const young = this.#young.get(key)
    if (young !== undefined) return young.value as A
    const old = this.#old.get(key)
    if (old !== undefined) this.set(key, old.value, old.bytes)
    return old?.value as A | undefined
  }

  set(key: string, value: unknown, bytes: number): void {
    this.#youngBytes += slotBytes + 2 * key.length + bytes
    if (this.#youngBytes > this.#halfBytes) {
      this.#old = this.#young
      this.#young = new Map()
      this.#youngBytes = bytes
    }
    this.#young.set(key, { value, bytes })
  }

  /** Takes a large value only when it is offered again. Most are not, and would only burden the garbage collector. */
  offer(key: string, value: unknown, bytes: number): void {
    if (bytes <= smallBytes || this.#young.has(key) || this.#old.has(key))
      this.set(key, value, bytes)
    else this.set(key, undefined, 0)
  }

  getDocument(collection: number, id: string): Known | undefined {
    return this.get(`${collection} ${id}`)
  }

  setDocument(collection: number, id: string, known: Known): void {
    this.set(`${collection} ${id}`, known, known.stored?.footprint ?? 0)
  }

  /**
   * Takes a change. A document that is not in the cache stays out, so that a bulk load evicts nothing. The exception is
   * a change from a slot, in a collection that slots also read by id.
   */
  replaceDocument(collection: number, id: string, known: Known, isFromSlot: boolean): void {
    const key = `${collection} ${id}`
    const isWanted = isFromSlot && known.stored !== null && this.readById.has(collection)
    if (isWanted || this.#young.has(key) || this.#old.has(key))
      this.setDocument(collection, id, known)
  }

  clear(): void {
    this.changedKeys.clear()
    this.recent.clear()
    this.#young.clear()
    this.#old.clear()
    this.#youngBytes = 0
  }
}
