/**
 * The two collections of topics, and how they are read and written. They are a stored format: a later one gets other
 * names.
 *
 * An event is a document that is written once, so its revision is the version of its commit. Publishers share no
 * counter, and therefore do not conflict. The commit stamps the event with the log time, an index orders by that, and
 * a reader sorts the events of one millisecond by revision and id.
 */
import * as Schema from "effect/Schema"
import { countMatches } from "@distri/store/apply/conflicts"
import type { Read, SingleOperation, UpdateDocument } from "@distri/store/command/Command"
import * as Selection from "@distri/store/query/Selection"
import type { State, Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { date } from "@distri/store/value/Compare"
import * as Work from "@distri/store/Work"
import * as Collection from "@distri/database/collection/Collection"
import { eventsCollection, systemPrefix } from "@distri/database/node/replica/systemCollections"
import { compare, type Consumer, type Position } from "./pure/Consumer.ts"

export class Events extends Collection.make(eventsCollection, {
  document: Schema.Struct({
    _id: Schema.String,
    topic: Schema.String,
    at: Schema.Date,
    /** The event as JSON. */
    json: Schema.String
  }),
  indexes: [{ name: "order", keys: ["topic", "at"] }]
}) {}

/** Its documents are `Consumer`s. */
export const consumers = `${systemPrefix}consumers-v1`

export interface Event extends Position {
  readonly json: string
}

export const positionOf = ({ atMs, id, rev }: Position) => ({ atMs, rev, id })

/** An upsert, because only an update can write the log time. */
export const addEvent = (id: string, topic: string, json: string): typeof UpdateDocument.Type => ({
  _tag: "UpdateDocument",
  collection: Events.collection,
  id,
  upsert: true,
  set: { topic, json },
  currentDate: { at: true }
})

export const deleteEvents = (topic: string, beforeMs: number, limit: number): SingleOperation => ({
  _tag: "DeleteDocuments",
  collection: Events.collection,
  filter: { topic, at: { $lt: date(beforeMs) } },
  sort: byTime,
  limit
})

export interface StoredConsumer extends Consumer {
  readonly rev: Stored["rev"]
}

type Guard = { readonly if: Partial<Consumer> } | { readonly ifRev: Stored["rev"] }

export const updateConsumer = (id: string, guard: Guard, set: Partial<Consumer>) =>
  ({ _tag: "UpdateDocument", collection: consumers, id, ...guard, set }) as SingleOperation

const toConsumer = ({ document, rev }: Stored) =>
  ({ ...document, rev }) as unknown as StoredConsumer

export const getConsumer = (state: State, id: string): StoredConsumer | undefined => {
  const collection = Tree.get(state.collections, consumers)
  const stored = collection && Tree.get(collection.documents, id)
  return stored && toConsumer(stored)
}

export const allConsumers = (state: State): ReadonlyArray<StoredConsumer> => {
  const collection = Tree.get(state.collections, consumers)
  return Array.from(collection ? Tree.entries(collection.documents) : [], ([, each]) =>
    toConsumer(each)
  )
}

const byTime = [["at", 1]] as const

const toEvent = ({ document, rev }: Stored): Event => {
  const { _id: id, at, json } = document as Collection.Type<typeof Events>
  return { atMs: at.getTime(), rev, id, json }
}

/** Only mistakes in this file could be refused. */
function* select(state: State, read: Omit<Read, "collection">) {
  const collection = Tree.get(state.collections, Events.collection)
  const selection = Selection.parse(read) as Selection.Selection
  const found =
    collection && (yield* Work.wait(Selection.select(selection, collection, state.time)))
  return { selection, found: (found ?? []) as ReadonlyArray<Stored> }
}

/** Passes the events from the millisecond `fromMs` on to `visit`, by log time and in pages, while it returns true. */
function* scan(
  state: State,
  topic: string,
  fromMs: number,
  pageSize: number,
  visit: (page: ReadonlyArray<Event>) => boolean
): Work.Steps<void> {
  const read = { filter: { topic, at: { $gte: date(fromMs) } }, sort: byTime }
  for (let limit = pageSize, from = {}; ; limit = Math.min(limit * 4, 4096)) {
    const { found, selection } = yield* select(state, { ...read, ...from, limit })
    if (found.length === 0 || !visit(found.map(toEvent)) || found.length < limit) return
    from = { cursor: yield* Work.wait(Selection.cursorAfter(selection, found.at(-1)!)) }
  }
}

/** The next events of a consumer, in order. */
export const nextEvents = Work.fn(function* (
  state: State,
  { position, topic }: Consumer,
  limit: number
): Work.Steps<ReadonlyArray<Event>> {
  let next: Array<Event> = []
  yield* scan(state, topic, position.atMs, limit + 8, (page) => {
    const later = page.filter((event) => compare(event, position) > 0)
    next = [...next, ...later].toSorted(compare).slice(0, limit)
    // The rest of this millisecond may have earlier events.
    return next.length < limit || next.at(-1)!.atMs === page.at(-1)!.atMs
  })
  return next
})

/** The number of events that wait for a consumer. */
export const backlogOf = Work.fn(function* (
  state: State,
  { position, topic }: Consumer
): Work.Steps<number> {
  const { collection } = Events
  if (Tree.get(state.collections, collection) === undefined) return 0
  const filter = { topic, at: { $gte: date(position.atMs) } }
  let count = yield* countMatches(state, { collection, filter })
  yield* scan(state, topic, position.atMs, 8, (page) => {
    count -= page.filter((event) => compare(event, position) <= 0).length
    return page.at(-1)!.atMs === position.atMs
  })
  return count
})

/** The topics that have events, each with the log time of its oldest. */
export const oldestEvents = Work.fn(function* (state: State): Work.Steps<Map<string, number>> {
  const oldest = new Map<string, number>()
  const sort = [["topic", 1], ...byTime] as const
  for (let topic = ""; ;) {
    const { found } = yield* select(state, { filter: { topic: { $gt: topic } }, sort, limit: 1 })
    if (found[0] === undefined) return oldest
    topic = found[0].document["topic"] as string
    oldest.set(topic, toEvent(found[0]).atMs)
  }
})
