/** Remembers the users, the successful calls and the stored documents of a run, whose values later calls use. */
import type { Person, TestUser } from "@distri/core/cloud/TestUsers"
import { collectionInfos } from "@distri/functions/node/Inspection"
import type { State, Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Iterable from "effect/Iterable"
import { epochMs } from "../kernel/simClock.ts"
import * as Coverage from "./Coverage.ts"
import {
  type Call,
  isReference,
  leavesOf,
  mapLeaves,
  type Path,
  type Reference
} from "./script/Script.ts"

/** A text or number, with the name of its field. `written` is how a script gives it. */
export interface Value {
  readonly name: string
  readonly value: string | number
  readonly written: string | number | Reference
}

/** A call, a document or a person. Its values belong together, as an article's slug and its author do. */
export interface Source {
  readonly values: ReadonlyArray<Value>
  readonly call?: Call
  /** Of a call: those of its values that are from its result. */
  readonly got?: ReadonlyArray<Value>
  /** Of a call: whether its result was more than empty lists and zeros. */
  readonly hasData?: boolean
  readonly collection?: string
  /** The ids of the steps during which a document was written. */
  readonly steps?: ReadonlyArray<number>
  readonly person?: string
  readonly isDeleted?: boolean
}

export interface Change {
  readonly collection: string
  readonly id: string
  /** Undefined if the document was deleted. */
  readonly stored: Stored | undefined
}

interface Entry {
  readonly by: number
  readonly nth: number
  stored: Stored
  json: unknown
  source: Source
}

/** The step of the documents that exist before the first call. */
export const setupId = 0
const valuesMax = 60
const sampleSize = 50

export const nameOf = (path: Path): string => path.findLast((key) => typeof key === "string") ?? ""

/** For `tag`: the values of `tag` and `tagList`. For `order`, `orderId` and `id`: also the ids of `orders` and `auth-order`. */
export const named = (name: string, sources: ReadonlyArray<Source>): ReadonlyArray<Value> => {
  const found: Array<Value> = []
  for (const source of sources) for (const value of namedIn(name, source)) found.push(value)
  return found
}

/** A source never changes, and each draw asks all of them. */
const answers = new WeakMap<Source, Map<string, ReadonlyArray<Value>>>()

export const namedIn = (name: string, source: Source): ReadonlyArray<Value> => {
  let byName = answers.get(source)
  if (byName === undefined) answers.set(source, (byName = new Map()))
  const known = byName.get(name)
  if (known !== undefined) return known
  const stem = name.replace(/(_id|Id|^id)s?$|y$/, "").toLowerCase()
  const found = source.values.filter((each) =>
    each.name === "_id"
      ? source.collection
          ?.toLowerCase()
          .replace(/^auth-/, "")
          .startsWith(stem)
      : each.name === name ||
        (name !== "" && each.name.startsWith(name)) ||
        (each.name === "id" && name.endsWith("Id"))
  )
  byName.set(name, found)
  return found
}

export const isKey = ({ name }: Value): boolean => name === "_id"

/** Whether the program has made it up, and not the script. */
export const isMadeUp = ({ value, written }: Value): boolean => written !== value

export const isTime = (leaf: unknown): boolean =>
  typeof leaf === "string" && /^[+-]?\d+-\d\d-\d\dT/.test(leaf)

export const isDay = (leaf: unknown): boolean =>
  typeof leaf === "string" && /^\d{4}-\d\d-\d\d$/.test(leaf)

export class Memory {
  /** The time of the log when the documents were last taken in. */
  nowMs = epochMs
  /** The ids for which the calls had no document to take. */
  hints = Coverage.empty
  readonly people: Array<Source> = []
  /** By name. */
  readonly signedOut = new Set<string>()
  private readonly usersByName = new Map<string, TestUser>()
  /** Those that have succeeded. */
  readonly calls: Array<Source> = []
  private readonly results = new Map<number, { readonly call: Call; readonly result: unknown }>()
  private readonly collections = new Map<string, Map<string, Entry>>()
  private readonly entriesById = new Map<unknown, Array<Entry>>()
  private readonly trees = new Map<string, unknown>()
  /** What the script itself has said. These values are the same in every run. */
  private readonly literals = new Set<unknown>()
  /** Where each other value first appeared. A later place would keep a needless step from being shrunk away. */
  private readonly origins = new Map<unknown, Reference>()
  /** The id of the document that has first held each text. */
  private readonly everStored = new Map<unknown, string>()
  /** What follows from the documents and the people. It is dropped when they change. */
  private readonly derived = new Map<unknown, unknown>()

  /** The result of `compute`, which must depend only on the documents and the people. */
  derive<A>(compute: (memory: Memory) => A): A {
    if (!this.derived.has(compute)) this.derived.set(compute, compute(this))
    return this.derived.get(compute) as A
  }

  get sources(): ReadonlyArray<Source> {
    return this.calls.concat(this.derive(this.listEverStored))
  }

  /** Without the deleted ones. With sign-ups, only the oldest and the youngest of a large collection (SIM79). */
  get documents(): ReadonlyArray<Source> {
    return this.derive(this.listDocuments)
  }

  private readonly listEverStored = () =>
    [...this.collections.values()].flatMap((each) => Array.from(each.values(), (it) => it.source))

  private readonly listByCollection = () =>
    Array.from(this.collections.values(), (entries) =>
      Array.from(entries.values(), ({ source }) => source).filter(({ isDeleted }) => !isDeleted)
    )

  private readonly listDocuments = () =>
    this.derive(this.listByCollection).flatMap((all) =>
      this.people.length > 0 && all.length > 2 * sampleSize
        ? [...all.slice(0, sampleSize), ...all.slice(-sampleSize)]
        : all
    )

  private readonly listGone = () => {
    const stored = new Set(this.derive(this.listByCollection).flat().flatMap(textsOf))
    return new Set([...this.everStored.keys()].filter((text) => !stored.has(text)))
  }

  /** Without the deleted documents, and the calls that name something that is no longer stored. */
  get currentSources(): ReadonlyArray<Source> {
    const gone = this.derive(this.listGone)
    const calls = this.calls.filter(({ values }) => !values.some(({ value }) => gone.has(value)))
    return calls.concat(this.documents)
  }

  get users(): ReadonlyArray<TestUser> {
    return [...this.usersByName.values()]
  }

  /** Without the people whose user names a deleted document, such as a session. */
  get signedIn(): ReadonlyArray<Source> {
    return this.derive(this.listLasting).filter(({ person }) => !this.signedOut.has(person!))
  }

  private readonly listLasting = () => {
    const isGone = ({ value }: Value) => {
      const documents = this.withId(value)
      return documents.length > 0 && documents.every(({ isDeleted }) => isDeleted)
    }
    return this.people.filter(({ values }) => !values.some(isGone))
  }

  /** Undefined unless it has succeeded. */
  callWithId(id: number | undefined): Call | undefined {
    return this.results.get(id!)?.call
  }

  /** The name of the person who has made a call, or a document. */
  makerOf({ call, steps = [] }: Partial<Source>): string | undefined {
    return Object((call ?? this.callWithId(steps[0]))?.user).$user
  }

  get documentCount(): number {
    return this.derive(this.listByCollection).reduce((sum, { length }) => sum + length, 0)
  }

  /** The documents with this id, in any collection. */
  withId(id: unknown): ReadonlyArray<Source> {
    return this.entriesById.get(id)?.map(({ source }) => source) ?? []
  }

  /** The documents under the id of the one that has first held this text. */
  holdersOf(text: unknown): ReadonlyArray<Source> {
    return this.withId(this.everStored.get(text))
  }

  /** The documents whose ids are in `json`. */
  documentsIn(json: unknown): ReadonlyArray<Source> {
    return leavesOf(this.resolve(json)).flatMap(([leaf]) => this.withId(leaf))
  }

  /** `json` without its references. A reference that leads nowhere becomes `undefined`. */
  resolve(json: unknown): unknown {
    if (typeof json !== "object") return json
    return mapLeaves(json, (leaf) => {
      if (isReference(leaf))
        return (leaf.path ?? []).reduce((part, key) => Object(part)[key], this.rootOf(leaf))
      return leaf
    })
  }

  hasAllOf(json: unknown): boolean {
    return leavesOf(json).every(([leaf]) => !isReference(leaf) || this.resolve(leaf) !== undefined)
  }

  noteSent({ call, payload, user }: Call, contents: ReadonlyArray<string> = []): void {
    const lacks = leavesOf(payload)
      .map(([, path]) => nameOf(path))
      .filter((name) => /.(_id|Id)s?$/.test(name) && !this.hasAnyFor(name))
    for (const name of new Set(lacks))
      this.hints = Coverage.merge(this.hints, Coverage.ofLack(call, name))
    for (const [leaf] of leavesOf([user, payload, ...contents])) this.literals.add(leaf)
  }

  noteSignUp(person: Person, user: TestUser): void {
    this.derived.clear()
    this.usersByName.set(person.name, user)
    for (const text of Object.values(person)) this.literals.add(text)
    const values = this.valuesOf({ ...person, ...user }, (path) => ({ $user: person.name, path }))
    this.people.push({
      person: person.name,
      values: values.map((each) => (each.name === "id" ? { ...each, name: "userId" } : each))
    })
  }

  noteSuccess(call: Call, result: unknown): void {
    const { id = -1 } = call
    this.results.set(id, { call, result })
    const sent = leavesOf(call.payload).flatMap(([leaf, path]) =>
      valueAt(path, this.resolve(leaf), leaf as Value["written"])
    )
    const got = this.valuesOf(result, (path) => ({ $result: id, path }))
    this.calls.push({ call, got, hasData: Coverage.hasData(result), values: [...sent, ...got] })
  }

  /** Takes in up to `limit` documents of each collection of the application, and returns the changes but expiry. */
  observe(state: State, step: number, limit = Infinity): ReadonlyArray<Change> {
    const changes: Array<Change> = []
    // The log has no time before its first write.
    if (state.time > 0) this.nowMs = state.time
    for (const { name: collection } of collectionInfos(state)) {
      const { documents } = Tree.get(state.collections, collection)!
      if (collection.startsWith("distri-") || this.trees.get(collection) === documents) continue
      this.trees.set(collection, documents)
      this.derived.clear()
      const entries = this.collections.get(collection) ?? new Map<string, Entry>()
      this.collections.set(collection, entries)
      let born = bornIn(entries, step).length
      for (const [id, stored] of Iterable.take(Tree.entries(documents), limit)) {
        const known = entries.get(id)
        if (known?.stored.fingerprint === stored.fingerprint && !known.source.isDeleted) continue
        const by = known?.by ?? step
        const nth = known?.nth ?? (by === setupId ? 0 : born++)
        const entry = this.entryOf(collection, stored, [...(known?.source.steps ?? []), step], nth)
        entries.set(id, entry)
        const namesakes = this.entriesById.get(id)?.filter((each) => each !== known) ?? []
        this.entriesById.set(id, [...namesakes, entry])
        for (const text of textsOf(entry.source))
          if (!this.everStored.has(text)) this.everStored.set(text, id)
        changes.push({ collection, id, stored })
      }
      for (const [id, entry] of entries) {
        if (entry.source.isDeleted || Tree.get(documents, id) !== undefined) continue
        entry.source = { ...entry.source, steps: [...entry.source.steps!, step], isDeleted: true }
        if (entry.stored.expiresMs > state.time) changes.push({ collection, id, stored: undefined })
      }
    }
    return changes
  }

  private hasAnyFor(name: string): boolean {
    const has = (source: Source) => namedIn(name, source).length > 0
    return this.documents.some(has) || this.people.some(has)
  }

  private entryOf(
    collection: string,
    stored: Stored,
    steps: ReadonlyArray<number>,
    nth: number
  ): Entry {
    const by = steps[0]!
    const json: unknown = JSON.parse(JSON.stringify(stored.document))
    if (by === setupId) for (const [leaf] of leavesOf(json)) this.literals.add(leaf)
    const place = { $stored: collection, by, ...(nth > 0 && { nth }) }
    const values = this.valuesOf(json, (path) => ({ ...place, path }))
    return { by, nth, stored, json, source: { collection, steps, values } }
  }

  private valuesOf(json: unknown, referenceTo: (path: Path) => Reference): ReadonlyArray<Value> {
    return leavesOf(json)
      .slice(0, valuesMax)
      .flatMap(([leaf, path]) => {
        const isLiteral = this.literals.has(leaf) || (typeof leaf === "number" && leaf < 1000)
        if (isLiteral) return valueAt(path, leaf, leaf as string)
        if (!this.origins.has(leaf)) this.origins.set(leaf, referenceTo(path))
        return valueAt(path, leaf, this.origins.get(leaf)!)
      })
  }

  private rootOf(reference: Reference): unknown {
    if ("$result" in reference) return this.results.get(reference.$result)?.result
    if ("$user" in reference) return this.usersByName.get(reference.$user)
    const born = bornIn(this.collections.get(reference.$stored) ?? new Map(), reference.by)
    // Shrinking a burst leaves fewer documents.
    return born[(reference.nth ?? 0) % born.length]?.json
  }
}

const textsOf = ({ values }: Source): ReadonlyArray<unknown> =>
  values.flatMap(({ value }) => (typeof value === "string" ? value : []))

const bornIn = (entries: ReadonlyMap<string, Entry>, step: number) =>
  [...entries.values()].filter(({ by }) => by === step)

const valueAt = (path: Path, value: unknown, written: Value["written"]): ReadonlyArray<Value> =>
  typeof value === "string" || typeof value === "number"
    ? [{ name: nameOf(path), value, written }]
    : []
