/**
 * Decides which messages of Effect Cluster a runner delivers to its entities next, and remembers which were
 * delivered (claimed). A pending request has up to three messages: the request itself, the caller's latest
 * acknowledgement of a reply chunk, and the caller's latest interrupt.
 *
 * Claims are not stored: only the owner of a shard reads its requests, and a crash frees all its claims.
 */
import type { Request } from "../collections.ts"

export interface Delivery {
  readonly kind: "Request" | "AckChunk" | "Interrupt"
  readonly request: Request
}

interface Entry {
  readonly request: Request
  /** The log index at which the request was added. Orders the deliveries. */
  readonly position: number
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

  /**
   * Adds or updates a request, and keeps its claims. `rev` is the log index of its document's last change.
   * A request without `position` has never been updated, so `rev` is the index at which it was added.
   */
  put(request: Request, rev: number): void {
    const claims = this.#entries.get(request._id)?.claims ?? {}
    const entry = { request, position: request.position ?? rev, claims }
    const entries = this.#shards.get(request.shard)?.entries ?? new Map<string, Entry>()
    this.#shards.set(request.shard, {
      entries: entries.set(request._id, entry),
      dueAtMs: -Infinity
    })
    this.#entries.set(request._id, entry)
  }

  remove(id: string): void {
    const entry = this.#entries.get(id)
    if (entry !== undefined) this.#shards.get(entry.request.shard)!.entries.delete(id)
    this.#entries.delete(id)
  }

  clear(): void {
    this.#shards.clear()
    this.#entries.clear()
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
      .toSorted((a, b) => a.position - b.position)
      .slice(0, limit)
      .flatMap((entry) => unclaimedKinds(entry).map((kind) => ({ entry, kind })))
      .slice(0, limit)
      .map(({ entry: { claims, request }, kind }) => {
        claims[kind] = messageIdsOf(request)[kind]
        return { kind, request }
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

  /** Clears a request's claims, so that its messages are delivered again. */
  release(id: string): void {
    const entry = this.#entries.get(id)
    if (entry === undefined) return
    entry.claims = {}
    this.#shards.get(entry.request.shard)!.dueAtMs = -Infinity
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

const kinds = ["Request", "AckChunk", "Interrupt"] as const

const messageIdsOf = ({ _id, ack, interrupt }: Request) => ({
  Request: _id,
  AckChunk: ack?.id,
  Interrupt: interrupt
})

/**
 * The kinds of message that an entry has yet to deliver. A streaming request has none until its caller
 * acknowledges the last chunk or interrupts it.
 */
const unclaimedKinds = ({ claims, request }: Entry) => {
  if (hasUnacknowledgedChunk(request) && request.interrupt === undefined) return []
  const ids = messageIdsOf(request)
  return kinds.filter((kind) => ids[kind] !== undefined && ids[kind] !== claims[kind])
}
