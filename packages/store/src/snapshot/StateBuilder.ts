/** Rebuilds a state in memory from the records of a snapshot. */
import { withTotals } from "../apply/deduplication.ts"
import * as Collections from "../state/Collections.ts"
import * as Footprint from "../state/Footprint.ts"
import { ofSession as fingerprintSession } from "../state/resultFingerprints.ts"
import { empty as emptyState, orderOf, type State, type Stored } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import * as Fingerprint from "../value/Fingerprint.ts"
import { shareStrings } from "../value/sharedStrings.ts"
import type { Value } from "../value/Value.ts"
import * as Work from "../Work.ts"
import { fromRecords as buildsFromRecords } from "./buildRecords.ts"
import type { IndexCache } from "./IndexCache.ts"
import * as RecordReader from "./RecordReader.ts"

export type { HeaderFields } from "./RecordReader.ts"

/** @category models */
export interface StateBuilder {
  /** Adds a record. If it is invalid, returns an error message, and no more may be added. */
  readonly add: (record: Value) => Work.Work<string | undefined>
  /** Returns the finished state or an error message. */
  readonly finish: () => Work.Steps<State | string>
  /** About the heap that the records so far will take. */
  readonly footprint: () => number
  /** The collection whose indexes are being built, if any. */
  readonly indexing: () => string | undefined
}

/** An entry of an index with a short key. */
const entryBytes = 100

/** @category constructors */
export const makeStateBuilder = (
  header: RecordReader.HeaderFields,
  cache?: IndexCache
): StateBuilder => {
  const edit = Tree.makeEdit()
  const buildRecords: Array<Value> = []
  const keysByLogIndex: Array<readonly [number | bigint, string]> = []
  const { keys, keysFootprint, keysSum, resultBytes, sessions } = emptyState
  const results = { keys, keysFootprint, keysSum, resultBytes, sessions }
  let footprint = 0
  let indexing: string | undefined
  const reader = RecordReader.make(header, {
    collection: (spec, version) => {
      const documents: Array<Stored> = []
      return {
        add: (stored) => {
          footprint += stored.footprint + entryBytes * spec.indexes.length
          shareStrings(stored.document)
          return void documents.push(stored)
        },
        // Builds the indexes, which also validates their keys.
        finish: () => {
          indexing = spec.name
          return Work.andThen(
            Collections.restore(spec, version, documents, cache?.restore),
            (restored) => {
              indexing = undefined
              return restored
            }
          )
        }
      }
    },
    build: (record) => buildRecords.push(record),
    session: (id, session) => {
      results.resultBytes += session.resultBytes
      results.sessions = Tree.set(results.sessions, id, session, edit)
      // Cache the session's fingerprint now, so that verifying the finished state (`state/Digest.ts`) need not
      // hash all sessions without a pause.
      fingerprintSession(id, session)
    },
    key: (name, stored) => {
      keysByLogIndex.push([orderOf(stored), name])
      const own = withTotals(name, stored)
      results.keys = Tree.set(results.keys, name, own, edit)
      results.keysSum = Fingerprint.add(results.keysSum, own.totals.hash)
      results.keysFootprint += own.totals.footprint
      const isDuplicate = results.keys.size < keysByLogIndex.length
      return isDuplicate ? "two results of the same one-shot command" : undefined
    }
  })
  return {
    add: reader.add,
    indexing: () => indexing,
    footprint: () => footprint + Footprint.ofResults({ ...emptyState, ...results }),
    *finish() {
      const state = yield* reader.finish()
      if (typeof state === "string") return state
      const builds = yield* buildsFromRecords(buildRecords, state.collections)
      if (typeof builds === "string") return builds
      const keyOrder = yield* Work.wait(Tree.build(emptyState.keyOrder.compare, keysByLogIndex))
      return { ...state, ...results, builds, keyOrder }
    }
  }
}
