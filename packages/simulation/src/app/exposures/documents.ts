/** Reads the documents of a state, and tells how they and a user belong together. */
import { collectionInfos, Restriction } from "@distri/functions/node/Inspection"
import type { State, Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { isDate } from "@distri/store/value/Compare"
import type { Document, Fields } from "@distri/store/value/Value"
import { memoize } from "effect/Function"

export interface Located {
  readonly collection: string
  readonly document: Document
}

/** A value that is no object or list. `field` is the outermost name on its way, and `key` the innermost. */
export interface Leaf {
  readonly field: string
  readonly key: string
  readonly value: string | number | boolean
  readonly isDate?: boolean
}

const decoder = new TextDecoder()

/** Bytes count as text, since they may be a CSV. */
export const leavesIn = (value: unknown, field = "", key = ""): ReadonlyArray<Leaf> => {
  if (isDate(value)) return [{ field, key, value: value.toJSON(), isDate: true }]
  if (value instanceof Uint8Array) return [{ field, key, value: decoder.decode(value) }]
  if (Array.isArray(value)) return value.flatMap((item) => leavesIn(item, field, key))
  if (typeof value === "object" && value !== null)
    return Object.entries(value).flatMap(([name, each]) => leavesIn(each, field || name, name))
  const isLeaf = ["string", "number", "boolean"].includes(typeof value)
  return isLeaf ? [{ field, key, value: value as Leaf["value"] }] : []
}

export const leavesOf = memoize((document: Document) => leavesIn(document))

const textsOf = memoize((document: Document) =>
  leavesOf(document).filter(({ value }) => typeof value === "string")
)

export const find = (state: State, collection: string, id: unknown): Document | undefined => {
  const stored = Tree.get(state.collections, collection)
  return typeof id === "string" ? stored && Tree.get(stored.documents, id)?.document : undefined
}

/** Those of the program and of its accounts. */
const collectionsOf = memoize((state: State): ReadonlyArray<string> =>
  collectionInfos(state)
    .map(({ name }) => name)
    .filter((name) => !name.startsWith("distri-"))
)

type TreeNode = Tree.Node<string, Stored>

/** States share the nodes that a write has not changed, so only new nodes are read. */
const selector = (isWanted: (document: Document) => boolean) => {
  const selected = new WeakMap<TreeNode, ReadonlyArray<Located>>()
  const select = (collection: string, node: TreeNode): ReadonlyArray<Located> => {
    if (!selected.has(node))
      selected.set(
        node,
        node.children?.flatMap((child) => select(collection, child)) ??
          node.values!.flatMap(({ document }) =>
            isWanted(document) ? { collection, document } : []
          )
      )
    return selected.get(node)!
  }
  return (state: State, collection: string): ReadonlyArray<Located> => {
    const root = Tree.get(state.collections, collection)?.documents.root
    return root ? select(collection, root) : []
  }
}

export const documentsOf = selector(() => true)
const withRole = selector((document) => typeof document["role"] === "string")

/** Its cost grows with the documents, so the common case of a call or a job must not need it. */
export const allOf = memoize((state: State): ReadonlyArray<Located> =>
  collectionsOf(state).flatMap((collection) => documentsOf(state, collection))
)

/** Empty for a filter that cannot be evaluated here, as one with a search. */
export const matching = (state: State, collection: string, filter: unknown = {}) => {
  try {
    const restriction = new Restriction(filter as Fields)
    return documentsOf(state, collection).filter((each) => restriction.has(each))
  } catch {
    return []
  }
}

/**
 * The links among the documents of a state, by the ids in them. A *seat* is a document that names a user and has a
 * role, as a membership does. What it leads to is that user's tenant. Links through users are not followed, since
 * they would join all tenants.
 */
export class Links {
  private readonly state: State
  private readonly seats: ReadonlyArray<Document>
  private readonly userIds: ReadonlySet<unknown>
  private readonly byId = new Map<unknown, ReadonlyArray<Located>>()
  private tenantIds: ReadonlySet<unknown> | undefined

  constructor(state: State, userIds: Iterable<string>) {
    this.state = state
    this.seats = seatsIn(state)
    this.userIds = new Set(userIds)
  }

  get all(): ReadonlyArray<Located> {
    return allOf(this.state)
  }

  /** The ids of the document, of those that it names, and so on. */
  private readonly above = memoize((document: Document): ReadonlySet<unknown> => {
    const ids = new Set<unknown>([document._id])
    const queue = [document]
    for (const each of queue)
      for (const { document: next } of this.namedBy(each)) {
        if (!queue.includes(next)) queue.push(next)
        ids.add(next._id)
      }
    return ids
  })

  /** The ids of the tenants to which a document belongs. A user belongs to none. */
  readonly tenantsOf = memoize((document: Document): ReadonlyArray<unknown> => {
    const tenantIds = (this.tenantIds ??= new Set(
      this.seats
        .filter((seat) => leavesOf(seat).some(({ value }) => this.userIds.has(value)))
        .flatMap((seat) => this.namedBy(seat).map((tenant) => tenant.document._id))
    ))
    if (tenantIds.size === 0 || this.userIds.has(document._id)) return []
    return [...this.above(document)].filter((id) => tenantIds.has(id))
  })

  tenantsOfUser(id: unknown): ReadonlyArray<unknown> {
    const seats = this.userIds.has(id) ? this.seats.filter((seat) => isHeldBy(seat, id)) : []
    return seats.flatMap((seat) => this.tenantsOf(seat))
  }

  withId(id: unknown): ReadonlyArray<Located> {
    const { byId, state } = this
    if (!byId.has(id))
      byId.set(
        id,
        collectionsOf(state).flatMap((collection) => {
          const document = find(state, collection, id)
          return document ? { collection, document } : []
        })
      )
    return byId.get(id)!
  }

  namesAny(document: Document): boolean {
    return this.namedBy(document).length > 0
  }

  /** Without users. A drawn title may be an id too, so the name of the field must say that it is one. */
  private readonly namedBy = memoize((document: Document): ReadonlyArray<Located> =>
    textsOf(document).flatMap(({ key, value }) => {
      const stem = /(Id|_id)s?$|^tenant$/.test(key) ? "" : key.toLowerCase().slice(0, -1)
      const isNamed = (collection: string) => collection.includes(stem)
      if (this.userIds.has(value) || !collectionsOf(this.state).some(isNamed)) return []
      return this.withId(value).filter((it) => it.document !== document && isNamed(it.collection))
    })
  )

  /** Who `user` is to the document, in the words of the tables. */
  audienceOf(user: { readonly id: string } | undefined, document: Document): string {
    if (user === undefined) return "a visitor"
    const role = this.roleAt(user.id, document)
    if (role !== undefined) return `its ${role}`
    if (names(document, user.id) || names(document, Object(user).email))
      return "a user whom it names"
    // Whoever has left a tenant may still be named there, as the assignee of a ticket is.
    const isLinked =
      this.seats.length === 0 &&
      this.all.some((each) => names(each.document, user.id) && this.meet(each.document, document))
    return isLinked ? "a user linked to it" : "a stranger"
  }

  isOutsider(user: { readonly id: string } | undefined, document: Document): boolean {
    return ["a stranger", "a visitor"].includes(this.audienceOf(user, document))
  }

  /** Whether the document is a tenant's, and `audience` has nothing to do with it. */
  isForeign(audience: string, document: Document): boolean {
    const isOutside = audience === "a stranger" || audience === "a visitor"
    // What a tenant only refers to, such as its price plan, is not its own.
    const isBelow = (seat: Document) =>
      this.namedBy(seat).some((tenant) => this.above(document).has(tenant.document._id))
    return isOutside && this.seats.some((seat) => seat === document || isBelow(seat))
  }

  /** The user's role in the tenant of the document. */
  roleAt(userId: string, document: Document): string | undefined {
    const seat = this.seats.find((each) => isHeldBy(each, userId) && this.meet(each, document))
    return seat?.["role"] as string | undefined
  }

  /** For the collections of the accounts, which have no rules: the user's own documents, and those of their tenants. */
  isNear(userId: string, document: Document): boolean {
    if (names(document, userId) || this.roleAt(userId, document) !== undefined) return true
    return (
      this.userIds.has(document._id) &&
      this.seats.some((seat) => isHeldBy(seat, document._id) && this.roleAt(userId, seat))
    )
  }

  private meet(one: Document, other: Document): boolean {
    const ids = this.above(one)
    return [...this.above(other)].some((id) => ids.has(id))
  }
}

/** The role of an account as a whole is no seat, and neither is an invitation, which names whoever has sent it. */
export const seatsIn = memoize((state: State): ReadonlyArray<Document> =>
  collectionsOf(state)
    .filter((collection) => !/(users?|accounts?|invit\w+)$/i.test(collection))
    .flatMap((collection) => withRole(state, collection).map(({ document }) => document))
)

/** A seat may name others too, such as who has invited its holder. */
const isHeldBy = (seat: Document, userId: unknown) =>
  "userId" in seat ? seat["userId"] === userId : names(seat, userId)

const names = (document: Document, text: unknown) =>
  leavesOf(document).some(({ value }) => value === text)
