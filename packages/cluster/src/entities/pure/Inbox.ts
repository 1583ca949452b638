/**
 * Decides which messages of Effect Cluster a runner delivers to its entities next, and remembers which were
 * delivered (claimed). A pending request has up to three messages: the request itself, the caller's latest
 * acknowledgement of a reply chunk, and the caller's latest interrupt.
 *
 * Claims are not stored: only the owner of a shard reads its requests, and a crash frees all its claims.
 *
 * A request that may not be delivered yet is _parked_: it keeps its claim, and the later requests to its entity
 * are parked behind it, so that they keep their order. One that is set aside holds nothing up.
 */
import type { Request } from "../../storage/collections.ts"

export interface Pending {
  readonly request: Request
  /** The log index at which the request was added. Orders the deliveries. */
  readonly position: number
  /** The log index of its last change. */
  readonly rev: number
}

export interface Delivery extends Pending {
  readonly kind: "Request" | "AckChunk" | "Interrupt"
}

interface Entry extends Pending {
  /** The id of the last delivered message of each kind. */
  claims: { [Kind in Delivery["kind"]]?: string | undefined }
}

interface Shard {
  readonly entries: Map<string, Entry>
  /** No entry has anything to deliver before this time, so scans skip the shard. -Infinity forces a scan. */
  dueAtMs: number
}

/** Whether the caller has yet to acknowledge the last chunk (number `sent`) of a streamed reply. */
export const hasUnacknowledgedChunk = ({ ack, sent }: Request): boolean => sent !== ack?.sequence

export class Inbox {
  readonly #shards = new Map<string, Shard>()
  readonly #entries = new Map<string, Entry>()
  /** The ids of the parked requests, by entity. The first holds the others up. */
  readonly #parked = new Map<string, Set<string>>()

  get all(): Iterable<Pending> {
    return this.#entries.values()
  }

  get(id: string): Pending | undefined {
    return this.#entries.get(id)
  }

  /**
   * Adds or updates a request, and keeps its claims. `rev` is the log index of its document's last change.
   * A request without `position` has never been updated, so `rev` is the index at which it was added.
   */
  put(request: Request, rev: number): void {
    const earlier = this.#entries.get(request._id)
    const entry = { request, position: request.position ?? rev, rev, claims: earlier?.claims ?? {} }
    const entries = this.#shards.get(request.shard)?.entries ?? new Map<string, Entry>()
    this.#shards.set(request.shard, {
      entries: entries.set(request._id, entry),
      dueAtMs: -Infinity
    })
    this.#entries.set(request._id, entry)
    if (earlier !== undefined && earlier.request.retries !== request.retries)
      this.release(request._id)
  }

  remove(id: string): void {
    this.release(id)
    const entry = this.#entries.get(id)
    if (entry !== undefined) this.#shards.get(entry.request.shard)!.entries.delete(id)
    this.#entries.delete(id)
  }

  clear(): void {
    this.#shards.clear()
    this.#entries.clear()
    this.#parked.clear()
  }

  /** Parks a claimed request until it is released or removed. */
  park({ _id, entity }: Request): void {
    this.#parked.set(entity, (this.#parked.get(entity) ?? new Set<string>()).add(_id))
  }

  /** Whether a claimed message has to wait for a parked request. If so, it is parked too. */
  parkIfBehind({ kind, request }: Delivery): boolean {
    const parked = this.#parked.get(request.entity)
    if (kind === "Request") parked?.add(request._id)
    return parked?.has(request._id) ?? false
  }

  /** Claims up to `limit` messages that are due, in log order. `entities` limits them to those entities. */
  claim(
    shards: ReadonlyArray<string>,
    nowMs: number,
    limit: number,
    entities?: ReadonlySet<string>
  ): Array<Delivery> {
    // Each due entry has at least one message, so the first `limit` entries are enough.
    return shards
      .flatMap((shard) => this.#scanForDue(shard, nowMs))
      .filter(({ request }) => entities?.has(request.entity) ?? true)
      .toSorted(inOrder)
      .slice(0, limit)
      .flatMap((entry) => unclaimedKinds(entry).map((kind) => ({ entry, kind })))
      .slice(0, limit)
      .map(({ entry: { claims, ...pending }, kind }) => {
        claims[kind] = messageIdsOf(pending.request)[kind]
        return { kind, ...pending }
      })
  }

  /** When the next delayed request becomes due, or Infinity. Skips shards that have a message due now. */
  nextDueMs(shards: ReadonlyArray<string>, nowMs: number): number {
    let nextMs = Infinity
    for (const name of shards) {
      // Called only to update the shard's `dueAtMs`.
      this.#scanForDue(name, nowMs)
      const dueAtMs = this.#shards.get(name)?.dueAtMs ?? Infinity
      if (dueAtMs > nowMs) nextMs = Math.min(nextMs, dueAtMs)
    }
    return nextMs
  }

  /** Clears a request's claims, so that its messages are delivered again, and those parked with it. */
  release(id: string): void {
    const entry = this.#entries.get(id)
    if (entry === undefined) return
    entry.claims = {}
    const { entity, shard } = entry.request
    this.#shards.get(shard)!.dueAtMs = -Infinity
    const parked = this.#parked.get(entity)
    if (parked?.has(id) !== true) return
    this.#parked.delete(entity)
    for (const each of parked) this.release(each)
  }

  releaseShards(shards: Iterable<string>, entities?: ReadonlySet<string>): void {
    for (const shard of new Set(shards))
      for (const { request } of this.#shards.get(shard)?.entries.values() ?? [])
        if (entities?.has(request.entity) ?? true) this.release(request._id)
  }

  /** Returns the shard's entries that have a message due, and updates its `dueAtMs`. */
  #scanForDue(name: string, nowMs: number): ReadonlyArray<Entry> {
    const shard = this.#shards.get(name)
    if (shard === undefined || shard.dueAtMs > nowMs) return []
    const due: Array<Entry> = []
    shard.dueAtMs = Infinity
    for (const entry of shard.entries.values()) {
      const { deliverAt } = entry.request
      if (deliverAt <= nowMs) {
        if (unclaimedKinds(entry).length === 0) continue
        due.push(entry)
      }
      shard.dueAtMs = Math.min(shard.dueAtMs, deliverAt)
    }
    return due
  }
}

/** The requests of one log entry are of one node, whose ids are growing decimal numbers (WF21). */
const inOrder = (a: Pending, b: Pending): number => {
  const [first, second] = [a.request._id, b.request._id]
  return a.position - b.position || first.length - second.length || (first < second ? -1 : 1)
}

const kinds = ["Request", "AckChunk", "Interrupt"] as const

const messageIdsOf = ({ _id, ack, interrupt }: Request) => ({
  Request: _id,
  AckChunk: ack?.id,
  Interrupt: interrupt
})

/**
 * The kinds of message that an entry has yet to deliver. A streaming request has none until its caller
 * acknowledges the last chunk or interrupts it, and one that is set aside until it is retried.
 */
const unclaimedKinds = ({ claims, request }: Entry) => {
  if (request.held?.state === "set-aside") return []
  if (hasUnacknowledgedChunk(request) && request.interrupt === undefined) return []
  const ids = messageIdsOf(request)
  return kinds.filter((kind) => ids[kind] !== undefined && ids[kind] !== claims[kind])
}
