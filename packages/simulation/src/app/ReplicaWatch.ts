/**
 * Finds a stored document that was changed in place (SIM67). `Sharing.ts` asks after every step, for all documents of
 * all nodes. So only a new document is compared with its fingerprint. Later, its objects are compared with a list of
 * their members, which reads no text.
 */
import type { State, Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Canonical from "@distri/store/value/Canonical"
import { isDate } from "@distri/store/value/Compare"
import { show } from "./Violation.ts"

export class Watched {
  readonly stored: Stored
  private readonly where: readonly [id: unknown, collection: string, node: string]
  /** None if the document did not fit its fingerprint from the start. */
  readonly parts: ReadonlyArray<Part> | undefined

  constructor(stored: Stored, where: Watched["where"]) {
    this.stored = stored
    this.where = where
    this.parts = fitsFingerprint(stored) ? partsOf(stored.document) : undefined
  }

  get place(): string {
    const [id, collection, node] = this.where
    return `the document ${show(id)} of ${collection} on ${node}`
  }

  /** The fingerprint has the last word, since it ignores the order of fields. */
  get isIntact(): boolean {
    return this.parts?.every(isUnchanged) === true || fitsFingerprint(this.stored)
  }
}

export class ReplicaWatch {
  /** By the tree of a collection's documents, which is replaced at each write. */
  private readonly lists = new WeakMap<object, ReadonlyArray<Watched>>()
  private readonly known = new WeakMap<Stored, Watched>()
  private readonly objects = new WeakSet<object>()

  /** False if a change of `object` cannot change a document. Two arrays of bytes may share their memory. */
  readonly mayHold = (object: object): boolean =>
    this.objects.has(object) || object instanceof Uint8Array

  /** The documents by collection, and those that no earlier call has returned. `replicas`: by their nodes' names. */
  update(replicas: ReadonlyMap<string, State>) {
    const all: Array<ReadonlyArray<Watched>> = []
    const added: Array<Watched> = []
    const watch = (stored: Stored, where: Watched["where"]) => {
      const watched = new Watched(stored, where)
      this.known.set(stored, watched)
      for (const { object } of watched.parts ?? []) this.objects.add(object)
      added.push(watched)
      return watched
    }
    for (const [node, { collections }] of replicas)
      for (const [collection, { documents }] of Tree.entries(collections)) {
        const list =
          this.lists.get(documents) ??
          Array.from(
            Tree.entries(documents),
            ([id, stored]) => this.known.get(stored) ?? watch(stored, [id, collection, node])
          )
        this.lists.set(documents, list)
        all.push(list)
      }
    return { all, added }
  }
}

export const findChanged = (lists: ReadonlyArray<ReadonlyArray<Watched>>): Watched | undefined => {
  for (const list of lists) for (const watched of list) if (!watched.isIntact) return watched
  return undefined
}

const fitsFingerprint = ({ document, fingerprint }: Stored) => {
  const measured = Canonical.measure(document)
  return measured._tag !== "Issue" && measured.fingerprint === fingerprint
}

/** An object of a document, as it was. Only a plain object has `names`. */
interface Part {
  readonly object: object
  readonly names: ReadonlyArray<string> | undefined
  readonly members: ArrayLike<unknown>
}

const partsOf = (object: object, parts: Array<Part> = []): Array<Part> => {
  if (isDate(object)) parts.push({ object, names: undefined, members: [object.getTime()] })
  else if (object instanceof Uint8Array)
    parts.push({ object, names: undefined, members: new Uint8Array(object) })
  else {
    const members: ReadonlyArray<unknown> = Object.values(object)
    parts.push({ object, names: Array.isArray(object) ? undefined : Object.keys(object), members })
    for (const member of members)
      if (typeof member === "object" && member !== null) partsOf(member, parts)
  }
  return parts
}

const isUnchanged = ({ members, names, object }: Part): boolean => {
  let at = 0
  if (names !== undefined) {
    for (const name in object)
      if (name !== names[at] || object[name as never] !== members[at++]) return false
    return at === names.length
  }
  if (isDate(object)) return object.getTime() === members[0]
  const items = object as ArrayLike<unknown>
  while (at < members.length && items[at] === members[at]) at += 1
  return at === members.length && at === items.length
}
