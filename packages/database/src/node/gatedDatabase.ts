/** Derives the `Database` that a program gets: who may use each member (AC8), and what it copies (DB49). */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Record from "effect/Record"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import { copy } from "@distri/store/value/Copy"
import { anyCollection, type Gate } from "../caller/Gate.ts"
import {
  anyone,
  type Entrance,
  gatedDocuments,
  gatedMethod,
  gatedTransaction,
  outside,
  wholeCollections
} from "../caller/gated.ts"
import { derive, type Row, type Table } from "../caller/memberTable.ts"
import type { Database } from "./Database.ts"
import { sources } from "./RawDatabase.ts"
import { copiedDocuments, copying, mapping, needsNoCopy } from "./copies.ts"
import { isSystemCollection } from "./replica/systemCollections.ts"

type Service = Database["Service"]

export type Decisions<S> = {
  readonly [Name in keyof S]-?: {
    readonly access: Row<NonNullable<S[Name]>>
    readonly copy: Row<NonNullable<S[Name]>>
  }
}

export const publicDatabase = (uncopied: Service): Service => {
  const { gate } = uncopied.host!
  const decisions = decisionsOf(gate)
  const column = (name: "access" | "copy") =>
    Record.map(decisions, (row) => row[name]) as Table<Service>
  const raw = derive(uncopied, column("copy"))
  const database = gate.isGuarding ? derive(raw, column("access")) : raw
  for (const each of [raw, database]) sources.set(each, { raw, uncopied })
  return database
}

const decisionsOf = (gate: Gate): Decisions<Service> => {
  const entrance = entranceOf(gate)
  const usesDocuments = { access: wholeCollections(entrance), copy: copying }
  const showsNoDocument = { access: anyone, copy: needsNoCopy }
  const wholeDatabase = <A, E>(stream: Stream.Stream<A, E>) =>
    Stream.unwrap(gatedMethod(entrance, () => Effect.succeed(stream), anyCollection)())
  return {
    documents: {
      access: (documents) => gatedDocuments<never>(entrance, documents),
      copy: copiedDocuments
    },
    transaction: { access: (run) => gatedTransaction<never>(entrance, run), copy: needsNoCopy },
    executeForRemoteCaller: usesDocuments,
    preview: usesDocuments,
    getAll: usesDocuments,
    poll: usesDocuments,
    executeAll: {
      // Its commands are encoded, so they may name any collection.
      access: (executeAll) =>
        gatedMethod(entrance, executeAll, { collection: [...gate.options.ruled, anyCollection] }),
      copy: (executeAll) => mapping(executeAll, (results) => results.map(Result.map(copy)))
    },
    getNow: {
      // Its caller then takes `documents.get`.
      access:
        (getNow) =>
        (name, ...rest) =>
          isSystemCollection(name) ? getNow(name, ...rest) : undefined,
      copy:
        (getNow) =>
        (...args) =>
          getNow(...args)?.pipe(Effect.mapEager(Option.map(copy)))
    },
    backup: { access: wholeDatabase, copy: needsNoCopy },
    localBackup: { access: wholeDatabase, copy: needsNoCopy },
    // The replica itself. `db`, which reads through it, asks the gate and copies.
    host: { access: anyone, copy: needsNoCopy },
    // Shows ids and revisions. It runs in no fiber, so it has no actor.
    follow: { access: anyone, copy: needsNoCopy },
    reserve: showsNoDocument,
    openSession: showsNoDocument,
    version: showsNoDocument,
    versionNow: showsNoDocument,
    time: showsNoDocument,
    barrier: showsNoDocument,
    running: showsNoDocument,
    integrity: showsNoDocument,
    usage: showsNoDocument,
    fullness: showsNoDocument,
    slowQueries: showsNoDocument,
    missingIndexes: showsNoDocument,
    collections: showsNoDocument,
    digest: showsNoDocument
  }
}

const entranceOf = (gate: Gate): Entrance => ({ gateIn: () => gate, place: outside, narrows: true })

/** Dies unless this fiber may execute the operations. */
export const mayWrite = ({ host }: Service, operations: ReadonlyArray<unknown>) =>
  host?.gate.isGuarding
    ? gatedMethod(entranceOf(host.gate), () => Effect.void, { operations })()
    : Effect.void
