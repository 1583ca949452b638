/**
 * Sums up the records of a snapshot without keeping them, so that one of any size can be verified and copied.
 *
 * **Gotchas**
 *
 * - Two documents with one unique key, or two results under one key, are left for a `Visitor` to notice.
 * - The digest covers what a running build has indexed, which can be summed up only if the record of the build
 *   comes before the documents.
 */
import type { OperationRefused } from "../command/Refusal.ts"
import type * as Base from "../state/Base.ts"
import * as Builds from "../state/Builds.ts"
import * as Collections from "../state/Collections.ts"
import { documentHash, type ResultTotals } from "../state/Digest.ts"
import { keysOf } from "../state/IndexKeys.ts"
import * as KeyText from "../state/KeyText.ts"
import * as Fingerprints from "../state/resultFingerprints.ts"
import * as Shapes from "../state/Shapes.ts"
import {
  byText,
  type Collection,
  type State,
  type Stored,
  type StoredResult
} from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import * as Fingerprint from "../value/Fingerprint.ts"
import type { Value } from "../value/Value.ts"
import type * as Work from "../Work.ts"
import * as BuildRecords from "./buildRecords.ts"
import * as RecordReader from "./RecordReader.ts"

/** @category models */
export interface Summary {
  /** Its collections have definitions and totals, but cannot be read. It has no sessions or keys. */
  readonly state: State
  readonly results: ResultTotals
  /** The part of `results.sum` that comes from the keys. */
  readonly keysSum: number
  /** False if the totals of a running build are missing. */
  readonly isComplete: boolean
}

/** Gets each valid document, with its keys in each of `Collection.indexes`. @category models */
export type OnDocument = (stored: Stored, keys: ReadonlyArray<ReadonlyArray<string>>) => void

/** Sees the contents as they pass, before the snapshot is known to be intact. @category models */
export interface Visitor {
  /** The collection is still empty. */
  readonly collection?: (collection: Collection) => OnDocument | undefined
  readonly key?: (name: string, stored: StoredResult) => void
}

/** @category models */
export interface Totals extends RecordReader.Collector {
  readonly finish: () => Collections.Put
}

/** @category constructors */
export const makeBuilder = (header: RecordReader.HeaderFields, visitor: Visitor = {}) => {
  const buildRecords: Array<Value> = []
  const running = new Map<string, BuildRecords.Progress>()
  const partials = new Map<string, Totals>()
  const results = { sessions: 0, keys: 0 }
  let sessionsSum = 0
  let keysSum = 0
  const reader = RecordReader.make(header, {
    collection: (spec, version) => {
      const empty = { ...Collections.make(spec), version }
      const totals = makeTotals(empty, visitor.collection?.(empty))
      const build = running.get(spec.name)
      if (build === undefined) return totals
      const partial = makePartialTotals(empty, build)
      partials.set(spec.name, partial)
      return { ...totals, add: (stored) => totals.add(stored) ?? partial.add(stored) }
    },
    build: (record) => {
      buildRecords.push(record)
      const progress = BuildRecords.toProgress(record)
      if (progress !== undefined) running.set(...progress)
    },
    session: (id, session) => {
      results.sessions += 1
      sessionsSum = Fingerprint.add(sessionsSum, Fingerprints.ofSession(id, session))
    },
    key: (name, stored) => {
      results.keys += 1
      keysSum = Fingerprint.add(keysSum, Fingerprints.ofKey(name, stored))
      return void visitor.key?.(name, stored)
    }
  })
  return {
    /** Adds a record. If it is invalid, returns an error message, and no more may be added. */
    add: reader.add,
    *finish(): Work.Steps<Summary | string> {
      const state = yield* reader.finish()
      if (typeof state === "string") return state
      const builds = yield* BuildRecords.fromRecords(buildRecords, state.collections, (of, build) =>
        (partials.get(of.name) ?? makePartialTotals(of, build)).finish()
      )
      if (typeof builds === "string") return builds
      return {
        state: { ...state, builds },
        results: { ...results, sum: Fingerprint.add(keysSum, sessionsSum) },
        keysSum,
        isComplete: partials.size === running.size
      }
    }
  }
}

/** Sums up what a build has indexed, from all documents of its collection. @category constructors */
export const makePartialTotals = (
  collection: Collection,
  build: BuildRecords.Progress,
  onDocument?: OnDocument
): Totals => {
  const { target } = build
  const partial = Collections.make(Builds.partialSpec(collection, target))
  const totals = makeTotals(partial, onDocument)
  const add = (stored: Stored) => {
    if (!Builds.covers(build, stored.document["_id"])) return undefined
    const record = Builds.toPartial(collection, { partial, target }, stored)
    return record._tag === "Stored" ? totals.add(record.stored) : record
  }
  return { ...totals, add }
}

const makeTotals = (empty: Collection, onDocument: OnDocument | undefined): Totals => {
  const indexes = empty.indexes.map((index) => ({ ...index, size: 0 }))
  let size = 0
  let bytes = 0
  let sum = 0
  const add = (stored: Stored): OperationRefused | undefined => {
    const keys: Array<ReadonlyArray<string>> = []
    for (const index of indexes) {
      const computed = keysOf(index, stored.document)
      if (computed._tag !== "Keys") return computed
      keys.push(computed.keys)
      index.multi ||= computed.multi
      index.shapes = Shapes.replace(index.shapes, 0, computed.mask)
      index.size += computed.keys.length
      for (const key of computed.keys) index.bytes += KeyText.size(key)
    }
    size += 1
    bytes += stored.bytes
    sum = Fingerprint.add(sum, documentHash(stored))
    return void onDocument?.(stored, keys)
  }
  const finish = (): Collections.Put => ({
    _tag: "Put",
    collection: {
      ...empty,
      indexes: indexes.map(({ size, ...index }) => ({
        ...index,
        postings: undefined,
        base: baseOf(size)
      })),
      bytes: indexes.reduce((total, index) => total + index.bytes, bytes),
      sum,
      base: baseOf(size)
    }
  })
  return { add, finish }
}

const notKept = () => {
  throw new Error("a summary has no documents")
}

const baseOf = (size: number): Base.Base => ({
  source: {
    get: notKept,
    scan: notKept,
    count: notKept,
    skip: notKept,
    guessed: notKept,
    heldMaxBytes: 0
  },
  size,
  hidden: Tree.empty(byText)
})
