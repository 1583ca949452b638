/** Remembers the users, the successful calls and the stored documents of a run, whose values later calls use. */
import type { Person, TestUser } from "@distri/core/cloud/TestUsers"
import { collectionInfos } from "@distri/core/functions/Inspection"
import type { State, Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Iterable from "effect/Iterable"
import { epochMs } from "../kernel/simClock.ts"
import { type Call, isReference, leavesOf, mapLeaves, type Path, type Reference } from "./Script.ts"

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

export const nameOf = (path: Path): string => path.findLast((key) => typeof key === "string") ?? ""

/** For `tag`: the values of `tag` and `tagList`. For `order`, `orderId` and `id`: also the ids of `orders` and `auth-order`. */
export const named = (name: string, sources: ReadonlyArray<Source>): ReadonlyArray<Value> => {
  const stem = name.replace(/(_id|Id|^id)s?$|y$/, "").toLowerCase()
  return sources.flatMap(({ collection, values }) =>
    values.filter((each) =>
      each.name === "_id"
        ? collection
            ?.toLowerCase()
            .replace(/^auth-/, "")
            .startsWith(stem)
        : each.name === name ||
          (name !== "" && each.name.startsWith(name)) ||
          (each.name === "id" && name.endsWith("Id"))
    )
  )
}

export class Memory {
  /** The time of the log when the documents were last taken in. */
  nowMs = epochMs
  readonly people: Array<Source> = []
  /** By name. */
  readonly signedOut = new Set<string>()
  private readonly usersByName = new Map<string, TestUser>()
  private readonly calls: Array<Source> = []
  private readonly results = new Map<number, { readonly call: Call; readonly result: unknown }>()
  private readonly collections = new Map<string, Map<string, Entry>>()
  private readonly trees = new Map<string, unknown>()
  /** What the script itself has said. These values are the same in every run. */
  private readonly literals = new Set<unknown>()
  /** Where each other value first appeared. A later place would keep a needless step from being shrunk away. */
  private readonly origins = new Map<unknown, Reference>()
  private readonly everStored = new Set<unknown>()

  get sources(): ReadonlyArray<Source> {
    const entries = [...this.collections.values()].flatMap((each) => [...each.values()])
    return [...this.calls, ...entries.map(({ source }) => source)]
  }

  /** Without the deleted documents, and the calls that name something that is no longer stored. */
  get currentSources(): ReadonlyArray<Source> {
    const current = this.sources.filter(({ isDeleted }) => !isDeleted)
    const stored = new Set(current.flatMap((each) => (each.collection ? textsOf(each) : [])))
    const isGone = (text: unknown) => this.everStored.has(text) && !stored.has(text)
    return current.filter((each) => !each.call || !textsOf(each).some(isGone))
  }

  get users(): ReadonlyArray<TestUser> {
    return [...this.usersByName.values()]
  }

  /** Without the people whose user names a deleted document, such as a session. */
  get signedIn(): ReadonlyArray<Source> {
    const isGone = ({ value }: Value) => {
      const documents = this.withId(value)
      return documents.length > 0 && documents.every(({ isDeleted }) => isDeleted)
    }
    return this.people.filter(
      ({ person, values }) => !this.signedOut.has(person!) && !values.some(isGone)
    )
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
    return this.sources.filter(({ collection, isDeleted }) => collection && !isDeleted).length
  }

  /** The documents with this id, in any collection. */
  withId(id: unknown): ReadonlyArray<Source> {
    return [...this.collections.values()].flatMap((each) => each.get(id as string)?.source ?? [])
  }

  /** The documents whose ids are in `json`. */
  documentsIn(json: unknown): ReadonlyArray<Source> {
    return leavesOf(this.resolve(json)).flatMap(([leaf]) => this.withId(leaf))
  }

  /** `json` without its references. A reference that leads nowhere becomes `undefined`. */
  resolve(json: unknown): unknown {
    return mapLeaves(json, (leaf) => {
      if (isReference(leaf))
        return (leaf.path ?? []).reduce((part, key) => Object(part)[key], this.rootOf(leaf))
      return leaf
    })
  }

  hasAllOf(json: unknown): boolean {
    return leavesOf(json).every(([leaf]) => !isReference(leaf) || this.resolve(leaf) !== undefined)
  }

  noteSent({ payload, user }: Call): void {
    for (const [leaf] of leavesOf([user, payload])) this.literals.add(leaf)
  }

  noteSignUp(person: Person, user: TestUser): void {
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
    this.calls.push({ call, values: [...sent, ...got] })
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
      const entries = this.collections.get(collection) ?? new Map<string, Entry>()
      this.collections.set(collection, entries)
      for (const [id, stored] of Iterable.take(Tree.entries(documents), limit)) {
        const known = entries.get(id)
        if (known?.stored.fingerprint === stored.fingerprint && !known.source.isDeleted) continue
        const by = known?.by ?? step
        const nth = known?.nth ?? (by === setupId ? 0 : bornIn(entries, by).length)
        entries.set(
          id,
          this.entryOf(collection, stored, [...(known?.source.steps ?? []), step], nth)
        )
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
    for (const text of textsOf({ values })) this.everStored.add(text)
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
