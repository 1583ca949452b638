/**
 * Reads the records of a snapshot, and hands their contents to a `Sink`. `Records.ts` defines them and their
 * one-letter tags.
 *
 * A snapshot may come from another node or from a backup file. The reader therefore validates its contents
 * like those of commands, and also checks invariants such as key order.
 */
import * as Schema from "effect/Schema"
import { bytesOfResult } from "../apply/deduplication.ts"
import type { OperationRefused, Refused } from "../command/Refusal.ts"
import * as Validate from "../command/validate.ts"
import * as Base from "../state/Base.ts"
import * as Collections from "../state/Collections.ts"
import * as Footprint from "../state/Footprint.ts"
import {
  byText,
  empty as emptyState,
  emptyResults,
  orderOf,
  type Collection,
  type StoredResult,
  type Session,
  type State,
  type Stored
} from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import { isId } from "../value/Canonical.ts"
import { isObject } from "../value/Compare.ts"
import type { LogIndex } from "../value/LogIndex.ts"
import type { Document, Value } from "../value/Value.ts"
import * as Work from "../Work.ts"
import { CollectionRecord, KeyRecord, ResultRecord, SessionRecord } from "./Records.ts"

/** The fields of the state that come from the snapshot's header. @category models */
export type HeaderFields = Pick<State, "index" | "time" | "language">

/** Takes the documents of one collection, in the order of their ids. @category models */
export interface Collector {
  readonly add: (stored: Stored) => OperationRefused | undefined
  readonly finish: () => Work.Work<Collections.Put | OperationRefused>
}

/** @category models */
export interface Sink {
  /** `version` is the log index of the collection's last change. */
  readonly collection: (spec: Collections.CollectionSpec, version: LogIndex) => Collector
  /** Gets the record unchecked. */
  readonly build: (record: Value) => void
  readonly session: (id: string, session: Session) => void
  /** May return an error message. */
  readonly key: (name: string, stored: StoredResult) => string | undefined
}

/** @category models */
export interface RecordReader {
  /** Adds a record. If it is invalid, returns an error message, and no more may be added. */
  readonly add: (record: Value) => Work.Work<string | undefined>
  /** Returns the state without builds, sessions and keys, or an error message. */
  readonly finish: () => Work.Steps<State | string>
}

/** @category constructors */
export const make = (header: HeaderFields, sink: Sink): RecordReader => {
  const collections = makeCollectionsReader(header.index, sink)
  const sessions = makeSessionsReader(header.index, sink)
  const addKey = makeKeysReader(header.index, sink)
  return {
    add: (record) => {
      if (!Array.isArray(record)) return unknownRecord
      switch (record[0]) {
        case "d":
          return collections.addDocument(record)
        case "c":
          return collections.begin(record)
        case "b":
          return header.language >= 3 ? void sink.build(record) : unknownRecord
        case "s":
          return sessions.begin(record)
        case "r":
          return sessions.addResult(record)
        case "k":
          return addKey(record)
        default:
          return unknownRecord
      }
    },
    *finish() {
      const restored = yield* collections.finish()
      if (typeof restored === "string") return restored
      sessions.close()
      return {
        ...emptyState,
        ...header,
        collections: Tree.fromSorted(
          byText,
          restored.map((collection) => [collection.name, collection] as const)
        ),
        documents: restored.reduce((sum, each) => sum + Base.size(each), 0),
        bytes: restored.reduce((sum, { bytes }) => sum + bytes, 0),
        footprint: restored.reduce((sum, each) => sum + Footprint.ofCollection(each), 0)
      }
    }
  }
}

const unknownRecord = "a record of an unknown kind"

/** The collection whose documents are being read. */
interface OpenCollection {
  /** The log index of its last change. */
  readonly changedIndex: LogIndex
  /** An empty collection of its definition, used to validate documents. */
  readonly empty: Collection
  readonly collector: Collector
}

const makeCollectionsReader = (snapshotIndex: LogIndex, sink: Sink) => {
  const finished: Array<Collection> = []
  let open: OpenCollection | undefined
  /** The empty string sorts before every valid id. */
  let previousId = ""

  function* close(): Work.Steps<string | undefined> {
    if (open === undefined) return
    const { collector, empty } = open
    const restored = yield* Work.wait(collector.finish())
    if (restored._tag !== "Put") return describeRefusal(`the collection "${empty.name}"`, restored)
    finished.push(restored.collection)
    open = undefined
    return
  }

  return {
    begin: Work.fn(function* (record: Value): Work.Steps<string | undefined> {
      const issue = yield* close()
      if (issue !== undefined) return issue
      const decoded = decodeCollection(record)
      if (decoded._tag === "Failure") return decoded.failure.message
      const [, createdIndex, changedIndex, name, options, indexes] = decoded.success
      const refused = Validate.check({
        _tag: "CreateCollection",
        collection: name,
        indexes,
        ...options
      })
      if (refused !== undefined) return describeRefusal("a collection", refused)
      if (createdIndex > changedIndex || changedIndex > snapshotIndex)
        return `the collection "${name}" refers to a later entry than the snapshot`
      const previous = finished.at(-1)
      if (previous !== undefined && previous.name >= name) return "collections are out of order"
      const spec = { uid: createdIndex, name, options, indexes }
      open = {
        changedIndex,
        empty: Collections.make(spec),
        collector: sink.collection(spec, changedIndex)
      }
      previousId = ""
      return
    }),
    addDocument: (record: ReadonlyArray<Value>): string | undefined => {
      if (open === undefined) return "a document outside of a collection"
      const { collector, empty } = open
      const [, rev, document] = record
      if (record.length !== 3 || !isLogIndexUpTo(rev, open.changedIndex) || !isDocument(document))
        return `malformed document record in "${empty.name}"`
      const { _id: id } = document
      if (id <= previousId) return `documents of "${empty.name}" are out of order`
      const checked = Collections.toStored(empty, document, rev)
      const refused = checked._tag === "Stored" ? collector.add(checked.stored) : checked
      if (refused !== undefined) return describeRefusal(`"${id}" of "${empty.name}"`, refused)
      previousId = id
      return
    },
    *finish(): Work.Steps<ReadonlyArray<Collection> | string> {
      return (yield* close()) ?? finished
    }
  }
}

const decodeCollection = Schema.decodeUnknownResult(CollectionRecord)

const isLogIndexUpTo = (value: Value | undefined, max: LogIndex): value is LogIndex =>
  typeof value === "number" && Number.isInteger(value) && value >= 0 && value <= max

const isDocument = (value: Value | undefined): value is Document =>
  isObject(value) && isId(value["_id"])

const describeRefusal = (what: string, refused: Refused) =>
  `${what} is refused: ${JSON.stringify(refused)}`

const makeSessionsReader = (snapshotIndex: LogIndex, sink: Sink) => {
  let open:
    | { readonly id: string; readonly session: Omit<Session, "results" | "resultBytes"> }
    | undefined
  let results: Array<readonly [number, StoredResult]> = []

  /** Hands over the open session with its results. Leaves `open` set, so that `begin` can check the order. */
  const close = () => {
    if (open === undefined) return
    sink.session(open.id, {
      ...open.session,
      results: Tree.fromSorted(emptyResults.compare, results),
      resultBytes: results.reduce((sum, [, result]) => sum + bytesOfResult(result), 0)
    })
    results = []
  }

  return {
    begin: (record: Value): string | undefined => {
      close()
      const decoded = decodeSession(record)
      if (decoded._tag === "Failure") return decoded.failure.message
      const [, id, owner, lowestUnacknowledged, lastUsed] = decoded.success
      if (open !== undefined && open.id >= id) return "sessions are out of order"
      open = { id, session: { owner, lowest: lowestUnacknowledged, seen: lastUsed } }
      return
    },
    addResult: (record: Value): string | undefined => {
      if (open === undefined) return "a result outside of a session"
      const decoded = decodeResult(record)
      if (decoded._tag === "Failure") return decoded.failure.message
      const [, seq, index, time, result] = decoded.success
      if (!comesAfter(results, seq)) return `results of session "${open.id}" are out of order`
      if (index > snapshotIndex)
        return `a result of session "${open.id}" refers to a later entry than the snapshot`
      // The sequence number identifies a session's command, so its operation needs no fingerprint.
      const storedResult = { index, time, fingerprint: 0, result }
      results.push([seq, storedResult])
      return
    },
    close
  }
}

/** Reads the results of one-shot commands, which have an idempotency key instead of a session. */
const makeKeysReader = (snapshotIndex: LogIndex, sink: Sink) => {
  let previousOrder: number | bigint = -1
  return (record: Value): string | undefined => {
    const decoded = decodeKey(record)
    if (decoded._tag === "Failure") return decoded.failure.message
    const [, ownerAndKey, index, time, fingerprint, result, ofMutation] = decoded.success
    const mutation = ofMutation && {
      position: ofMutation[0],
      seq: ofMutation[1],
      outcome: ofMutation[2]
    }
    const storedResult = { index, time, fingerprint, result, ...(mutation && { mutation }) }
    if (orderOf(storedResult) <= previousOrder)
      return "results of one-shot commands are out of order"
    if (index > snapshotIndex)
      return "a result of a one-shot command refers to a later entry than the snapshot"
    previousOrder = orderOf(storedResult)
    return sink.key(ownerAndKey, storedResult)
  }
}

const decodeSession = Schema.decodeUnknownResult(SessionRecord)
const decodeResult = Schema.decodeUnknownResult(ResultRecord)
const decodeKey = Schema.decodeUnknownResult(KeyRecord)

const comesAfter = (entries: ReadonlyArray<readonly [number, unknown]>, key: number) =>
  entries.length === 0 || entries.at(-1)![0] < key
