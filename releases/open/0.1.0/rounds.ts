/** Checks what the rounds of writes have left in a cloud of `bank.ts`. */
import { Client } from "distri"
import { Array, Effect } from "effect"
import { becomes, fails, has, patiently, same, settled } from "../shared/assertions.ts"
import { call } from "../shared/cloud.ts"
import { add, compareByClient, hasPlan, type StoredCollections } from "../shared/documents.ts"
import { storedIn } from "../shared/documents.ts"
import { Book, cached, consumers, far, Login, Me, Post, repeatCalls } from "./bank.ts"
import { seenBy, takeTokens } from "./bank.ts"

export interface Stored {
  /** The consumers that the archive knows. Default: all. Events are kept only for these. */
  readonly registered?: ReadonlyArray<(typeof consumers)[number]>
  readonly collections: StoredCollections
  readonly events: ReadonlyArray<string>
  readonly rounds: Record<
    string,
    { readonly outcomes: unknown; readonly cache?: unknown; readonly language?: number }
  >
}

const replaysOutcomes = Effect.fnUntraced(function* ({ rounds }: Stored) {
  for (const [round, { outcomes }] of Object.entries(rounds))
    same(`the outcomes of round ${round}`, yield* repeatCalls(round), outcomes)
})

/** Each key replays its outcome and refuses another payload. None of that writes. */
export const isUnchanged = Effect.fnUntraced(function* (stored: Stored) {
  yield* replaysOutcomes(stored)
  const client = yield* Client
  for (const [round, { language }] of Object.entries(stored.rounds)) {
    const keyed = { ...patiently, idempotencyKey: `fixture/${round}` }
    const error = yield* Effect.flip(client.call(Book, { note: "another call", on: far }, keyed))
    has(`the error in language ${language}`, error._tag, /^(InvalidPayload|IdempotencyKeyReused)$/)
  }
  yield* compareByClient(stored.collections)
})

/** Each consumer has had each old event once, in order, with its id and time; and then the two of the new mutation. */
const consumersEnd = Effect.fnUntraced(function* ({ events, registered = consumers }: Stored) {
  for (const name of registered) {
    const seen = yield* settled(seenBy(name), ({ length }) => length >= events.length + 2)
    has(`the events of ${name}`, seen, [...events, / new, first$/, / new, then$/])
  }
})

export const takesNewWrite = (stored: Stored) =>
  Effect.andThen(call(Book, { note: "new", on: far }), consumersEnd(stored))

/** For the start after `takesNewWrite`, which has changed only `entries` and `seen`. */
export const isStillWhole = Effect.fnUntraced(function* (stored: Stored) {
  yield* replaysOutcomes(stored)
  yield* consumersEnd(stored)
  const { entries: _, seen: __, ...others } = stored.collections
  if (Object.keys(others).length > 0) yield* compareByClient(others)
})

/** Checks the unique indexes, the failed builds, the counts of the `RateLimiter` and the cached values. */
export const keepsDerivedData = Effect.fnUntraced(function* ({ rounds }: Stored) {
  const builds = yield* (yield* Client).documents.builds!(patiently)
  for (const [round, { cache, language }] of Object.entries(rounds)) {
    const items = `items-${round}`
    yield* hasPlan(items, { n: { $gte: 40, $lt: 45 } }, { index: "n", matched: 5 })
    yield* fails("DuplicateKey", add(items, { n: 3 }))
    const build = builds!.find(({ collection }) => collection === items)
    // Language 2 builds an index in one step, so a failure leaves nothing.
    if (language !== 2) has(`the failed build of ${items}`, build, { failure: {} })
    same("the remaining tokens", yield* takeTokens(round), [1, 1])
    same("the cached values", yield* cached(round), cache)
  }
})

export const keepsTextIndexes = Effect.fnUntraced(function* ({ rounds }: Stored) {
  for (const round of Object.keys(rounds)) {
    const filter = { name: { $contains: "BRULEE" } }
    yield* hasPlan(`items-${round}`, filter, { index: "search", matched: 1 })
    yield* hasPlan(`values-${round}`, { value: "\u0000 nul" }, { index: "value", matched: 1 })
  }
})

/** The counts of the option `limit` last for a year. */
export const keepsCallCounts = Effect.fnUntraced(function* ({ rounds }: Stored) {
  for (const round of Object.keys(rounds)) {
    const post = Me.as({ id: `poster ${round}` })(call(Post, undefined))
    yield* call(Login, `half ${round}`)
    yield* post
    yield* fails("TooManyCalls", call(Login, `full ${round}`))
    yield* fails("TooManyCalls", call(Login, `half ${round}`))
    yield* fails("TooManyCalls", post)
  }
})

const rows = Array.makeBy(3000, (n) => ({
  _id: `r${String(n).padStart(4, "0")}`,
  tags: [n, ...Array.makeBy(30, (at) => `t${at}`)]
}))

/** Nobody asks for the half-built index again, so the cloud has to finish it by itself. */
export const finishesBuild = Effect.gen(function* () {
  const { documents } = yield* Client
  const builds = Effect.map(documents.builds!(patiently), (all) =>
    all!.filter(({ collection }) => collection === "rows")
  )
  yield* becomes("the builds of rows", builds, [])
  same("the rows", yield* storedIn("rows"), rows)
  for (const tags of [0, 99, 1500, rows.length - 1])
    yield* hasPlan("rows", { tags }, { index: "tags", matched: 1 })
  same("the rows with a tag", yield* documents.count("rows", { tags: "t29" }), rows.length)
})
