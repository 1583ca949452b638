/** Measures one run of a handler against `limits.ts`, and warns at half of a limit (FN27). */
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import type { Read } from "@distri/store/command/Command"
import type { Stored } from "@distri/store/state/State"
import { isObject } from "@distri/store/value/Compare"
import type { Fields } from "@distri/store/value/Value"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import type { Holding } from "@distri/log/protocol/ExternalDocuments"
import { isSuccessExit } from "@distri/rpc/codec/values/Parts"
import type { Task } from "@distri/rpc/admission/task"
import { Overloaded } from "@distri/rpc/request/RpcError"
import * as Limits from "./limits.ts"

/** A third of a live result is left for what a query adds to a page. */
const pageDefaultBytes = 512 * 1024

export const noRoom = new Overloaded({ reason: "memory", retryAfterMs: 500 })

export class Meter {
  /** Of the handler. */
  readonly name: string
  /** Its reads are charged to this. */
  readonly task: Task
  /** A page ends before the document that would exceed this, unless that is its first. */
  readonly pageMaxBytes: number
  /** Of the pages that could have been shorter. */
  largestPageBytes = 0
  /** The fiber of the handler itself. */
  fiber: Fiber.Fiber<unknown, unknown> | undefined
  /** Present if an engine loads the documents. */
  holding: Holding | undefined

  /** The time during which a read has waited. Undefined if none has. */
  readingMs: number | undefined

  readonly #host: Pick<FunctionHost, "timeshare" | "warn">
  #pending = 0
  #readingSinceMs = 0
  #steps = 0
  #heldBytes = 0

  constructor(
    host: Pick<FunctionHost, "timeshare" | "warn">,
    name: string,
    task: Task,
    pageMaxBytes = pageDefaultBytes
  ) {
    this.pageMaxBytes = pageMaxBytes
    this.#host = host
    this.name = name
    this.task = task
  }

  /** Warns if `used` is over half of the limit. `where`: the collection, if the limit is that of one read or write. */
  note(limit: Limits.Limit, used: number, where?: string): void {
    // Distri sizes its own batches, and nobody could act on a warning about them.
    if (2 * used <= limit.max || this.name.startsWith("distri/")) return
    const { cure, max, what } = limit
    const subject = where === undefined ? this.name : `${this.name}, on "${where}",`
    this.#host.warn(
      what,
      subject,
      () => `${subject} has ${Math.round(used)} ${what}, and fails beyond ${max}; ${cure}`
    )
  }

  /** Like `note`, but returns an error beyond the limit. */
  check(limit: Limits.Limit, used: number): Error | undefined {
    this.#steps += 1
    return used > limit.max ? Limits.errorOf(this.name, limit) : void this.note(limit, used)
  }

  /** `limit` is that of its matches, which a read with a lower limit of its own never meets. */
  noteMatches(read: Read, limit: Limits.Limit, matches: number): void {
    if ((read.limit ?? Infinity) > limit.max) this.note(limit, matches, read.collection)
  }

  noteLists(read: Read): void {
    this.note(Limits.list, longestList(read.filter), read.collection)
  }

  noteGroups(collection: string, groups: ReadonlyArray<Fields>): void {
    if (groups.length > 1000) this.note(Limits.groups, JSON.stringify(groups).length, collection)
  }

  /** Counts documents that the handler gets. Returns an error if the node has no room for them (PG71). */
  hold(found: ReadonlyArray<Stored>): Overloaded | undefined {
    if (this.holding === undefined) return undefined
    for (const { footprint } of found) this.#heldBytes += footprint
    return this.holding.fits(this.#heldBytes) ? undefined : noRoom
  }

  /** Takes a read that may pause. */
  track<A>(read: Effect.Effect<A>): Effect.Effect<A> {
    this.#steps += 1
    if (isSuccessExit(read)) return read
    const { timeshare } = this.#host
    const end = Effect.sync(() => {
      if (--this.#pending > 0) return
      this.readingMs = (this.readingMs ?? 0) + timeshare.nowMs() - this.#readingSinceMs
    })
    return Effect.suspend(() => {
      if (this.#pending++ === 0) this.#readingSinceMs = timeshare.nowMs()
      return Effect.onExit(read, () => end)
    })
  }

  get isReading(): boolean {
    return this.#pending > 0
  }

  /** Stays equal only while the run waits for something else than a read. */
  get progress(): number {
    return this.#pending > 0 ? NaN : this.#steps
  }
}

const longestList = (filter: unknown): number => {
  let longest = 0
  if (Array.isArray(filter))
    for (const each of filter) longest = Math.max(longest, longestList(each))
  else if (isObject(filter))
    for (const name in filter) {
      const value = filter[name]
      const isList = (name === "$in" || name === "$nin") && Array.isArray(value)
      longest = Math.max(longest, isList ? value.length : longestList(value))
    }
  return longest
}
