/**
 * Decides calls from this process's tallies, which are in memory, and from those that other processes have
 * stored. It stores its own in the background, so no call waits for the log (RT2).
 *
 * A document has one writer, which replaces it whole. So writes never conflict, and may be repeated.
 *
 * The collection is a stored format. A document is `{ _id: "KEY PROCESS", tally: JSON, expires }`.
 */
import * as Clock from "effect/Clock"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import type { SingleOperation } from "@distri/store/command/Command"
import { batchMax } from "@distri/store/command/Limits"
import * as Tree from "@distri/store/tree/Tree"
import { date } from "@distri/store/value/Compare"
import { Database } from "@distri/database/node/Database"
import { systemPrefix } from "@distri/database/node/replica/systemCollections"
import * as Tally from "./pure/Tally.ts"

export const collection = `${systemPrefix}limits`

/** RT5. The memory holds up to twice `keysMax` tallies, of at most 2 KiB. */
export const bounds = { keysMax: 25_000, documentsMax: 50_000, bytesMax: 32 * 1024 * 1024 }
/** Between two writes. With `batchMax`, it bounds what a node adds to the log. */
const restMs = 100
const writeTimeoutMs = 10_000

/** Admits and counts the call, and returns 0. Or else returns the milliseconds until it would be admitted. */
export type Decide = (key: string, call: Tally.Call) => Effect.Effect<number>

export const make = Effect.fnUntraced(function* ({ keysMax, ...storedBounds } = bounds) {
  const clock = yield* Clock.Clock
  const stored = yield* makeStored(keysMax, storedBounds)
  const own = new RecentMap(keysMax)
  // A restarted node has a new name, since it must not replace what it has forgotten.
  const { ulid } = yield* SecureRandom.SecureRandom
  let named: string | undefined
  const ownName = Effect.suspend(() =>
    named ? Effect.succeed(named) : Effect.map(ulid, (name) => (named ??= name))
  )

  const decide: Decide = (key, call) =>
    Effect.map(ownName, (name) => {
      const nowMs = clock.currentTimeMillisUnsafe()
      const id = `${key} ${name}`
      const { ofOthers, ownText } = stored.read(key, id)
      const tally: Tally.Tally = JSON.parse(own.get(key) ?? ownText)
      const entries = tally.concat(ofOthers)
      if (Tally.has(entries, call, nowMs)) return 0
      const waitMs = Tally.waitMs(entries, call, nowMs)
      if (waitMs > 0) return waitMs
      const text = JSON.stringify(Tally.add(tally, call, nowMs))
      own.set(key, text)
      const expires = date(Math.ceil(nowMs + call.perMs))
      stored.writeLater(id, { tally: text, expires })
      return 0
    })
  return decide
})

type Document = { readonly tally: string; readonly expires: Date }

const makeStored = Effect.fnUntraced(function* (
  pendingMax: number,
  { bytesMax, documentsMax }: Omit<typeof bounds, "keysMax">
) {
  const { documents, host } = yield* Database
  const fork = yield* FiberSet.makeRuntime()
  const current = () => Tree.get(host!.current().collections, collection)
  const pending = new Map<string, Document>()
  const prefix = yield* (yield* SecureRandom.SecureRandom).ulid
  let writes = 0
  let isWriting = false

  const writeBatch = Effect.suspend(() => {
    const found = current()
    if (found === undefined)
      return documents.execute({ _tag: "CreateCollection", collection, expires: "expires" })
    const isFull = found.documents.size >= documentsMax || found.bytes >= bytesMax
    const batch = new Map<string, Document>()
    for (const [id, document] of pending) {
      if (batch.size === batchMax) break
      if (isFull && Tree.get(found.documents, id) === undefined) pending.delete(id)
      else batch.set(id, document)
    }
    if (batch.size === 0) return Effect.void
    const operations = Array.from(batch, toOperation)
    // The batch may be repeated, so it needs no session.
    const writing = host!.commit({
      operation: { _tag: "Batch", operations },
      sender: { _tag: "System" },
      id: `${prefix}/${++writes}`,
      grows: false,
      timeoutMs: writeTimeoutMs
    })
    return Effect.map(writing, () => {
      for (const [id, document] of batch) {
        const latest = pending.get(id)!
        pending.delete(id)
        // At the end of the line, so that busy keys do not keep the others waiting.
        if (latest !== document) pending.set(id, latest)
      }
    })
  })
  // What a failed write has left pending goes into the next.
  const writeAll = Effect.andThen(Effect.ignore(writeBatch), Effect.sleep(restMs)).pipe(
    Effect.repeat({ while: () => (isWriting = pending.size > 0) })
  )

  return {
    /** The tallies of `key` in this node's replica, where this process has the document `ownId`. */
    read: (key: string, ownId: string) => {
      let ownText = "[]"
      const ofOthers: Array<Tally.Entry> = []
      const tree = current()?.documents
      const within = (id: string) => (id < key ? -1 : id.startsWith(key) ? 0 : 1)
      for (const scan = tree && Tree.scan(tree, { within }); scan?.next();) {
        const text = scan.value.document["tally"] as string
        if (scan.key === ownId) ownText = text
        else ofOthers.push(...JSON.parse(text))
      }
      return { ownText, ofOthers }
    },
    writeLater: (id: string, document: Document) => {
      if (pending.size < pendingMax || pending.has(id)) pending.set(id, document)
      if (isWriting) return
      isWriting = true
      fork(Effect.andThen(Effect.yieldNow, writeAll))
    }
  }
})

const toOperation = ([id, replace]: readonly [string, Document]): SingleOperation => ({
  _tag: "UpdateDocument",
  collection,
  id,
  replace,
  upsert: true
})

/** Keeps a key at least until `size` others have been used after it, and never more than twice that many. */
class RecentMap {
  readonly #size: number
  #young = new Map<string, string>()
  #old = new Map<string, string>()

  constructor(size: number) {
    this.#size = size
  }

  get(key: string): string | undefined {
    const value = this.#young.get(key) ?? this.#old.get(key)
    if (value !== undefined) this.set(key, value)
    return value
  }

  set(key: string, value: string): void {
    this.#young.set(key, value)
    if (this.#young.size >= this.#size) [this.#old, this.#young] = [this.#young, new Map()]
  }
}
