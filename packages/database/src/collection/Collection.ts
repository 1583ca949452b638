/**
 * A collection with a schema, defined once and used by nodes and clients alike.
 *
 * ```ts
 * class Users extends Collection.make("users", {
 *   document: Schema.Struct({
 *     _id: Schema.String,
 *     name: Schema.String,
 *     age: Schema.Int,
 *     joined: Schema.Date
 *   }),
 *   indexes: [{ name: "age", keys: ["age"] }]
 * }) {}
 *
 * const users = Collection.over(documents, Users)
 * ```
 */
import * as Arbitrary from "effect/Arbitrary"
import type * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type { DocumentNotFound } from "@distri/store/command/Refusal"
import type { FilterOf, PathOf, VectorPathOf } from "@distri/store/filter/TypedFilter"
import type * as TextIndex from "@distri/store/text/TextIndex"
import * as Canonical from "@distri/store/value/Canonical"
import * as Checked from "@distri/rpc/base/Options"
import type { Explained } from "@distri/rpc/service/misfit"
import * as Policy from "@distri/rpc/service/Policy"
import type * as User from "@distri/rpc/service/User"
import type { CollectionClient, DecodeOptions } from "./CollectionClient.ts"
import type { Documents } from "../protocol/Documents.ts"
import { decoding } from "./checkedDocuments.ts"
import { make as makeClient } from "./makeCollectionClient.ts"
import { pickDefined } from "../protocol/pickDefined.ts"
import { withBound } from "./schema/keep.ts"
import { makeUpgrade } from "./upgrades/chain.ts"
import { chainOf } from "./schema/Step.ts"
import { checkVectorIndexes } from "./schema/vectorFields.ts"
import { indexFields } from "./writeOptions.ts"
import { withReferences } from "./schema/referenceIndexes.ts"
import type { PathTo } from "./schema/TypedPath.ts"
import type {
  Any,
  Collection,
  DocumentSchema,
  Reference,
  Storable,
  TriggerAction,
  Upgrade
} from "./schema/Definition.ts"

export {
  type Any,
  type Collection,
  type DeclaredReference,
  type Definition,
  type DocumentSchema,
  type Reference,
  type Storable,
  type TriggerAction,
  type Upgrade
} from "./schema/Definition.ts"

/**
 * An index on one to four paths of the encoded document. With `unique`, no two documents may have the same
 * values at these paths; documents that lack all of the paths are exempt, and so are those that lack a path
 * which is written `<path>.$sparse`.
 *
 * For text search, the key `<path>.$folded` speeds up `$startsWith` and a sort by that key, and `<path>.$suffixes`
 * `$contains`. Keys `<path>.$words`, which come last, speed up `$search`. A last key `<path>.$vector` speeds up `$near`.
 *
 * @category models
 */
export interface IndexOf<Encoded> {
  readonly name: string
  readonly keys: readonly [KeyOf<Encoded>, KeyOf<Encoded>?, KeyOf<Encoded>?, KeyOf<Encoded>?]
  readonly unique?: boolean
}

type KeyOf<Encoded> =
  | PathOf<Encoded>
  | `${PathOf<Encoded>}.${TextIndex.Kind | "$sparse" | "$folded.$sparse"}`
  | `${VectorPathOf<Encoded>}.$vector`

/** @category models */
export interface Options<
  S extends DocumentSchema,
  Referring extends string = never,
  Trigger extends string = string
> {
  readonly document: S & NeverUndefined<S["Encoded"]>
  /** At most 16. A node that lists the collection builds and removes them. */
  readonly indexes?: ReadonlyArray<IndexOf<S["Encoded"]>>
  /**
   * A date field. A document expires when the log time, which comes from the leader's clock, reaches that
   * date.
   */
  readonly expires?: PathTo<S["Encoded"], Date | null>
  /**
   * Bounds the collection: the leader deletes all but the `newest` documents, in the order of `by`. With `per`, it keeps
   * that many for each value of that field. On an existing collection, a new or lower bound needs `distri db keep`.
   */
  readonly keep?: {
    readonly newest: number
    readonly by: PathTo<S["Encoded"], number | Date | string>
    readonly per?: PathTo<S["Encoded"], number | Date | string>
  }
  /** A write beyond this many documents fails with `CollectionFull`. Default: only the database's limit. */
  readonly documentsMax?: number
  /** The most bytes of encoded documents and index entries. Default: only the database's limit. */
  readonly bytesMax?: number
  /** How to read documents of earlier schemas, oldest first; see `upgrade`. */
  readonly upgrades?: ReadonlyArray<Upgrade>
  /**
   * By the path of a field: the collection whose document it names. A write that names a missing one fails with
   * `DocumentNotFound`. The field gets an index, unless one begins with it.
   */
  readonly references?: { readonly [Path in Referring]: Reference }
  /**
   * The names of its triggers, which run in the transaction of every write; `trigger` gives each its handler. Direct
   * writes, such as those of a client, are then refused. `on` defaults to all three actions.
   */
  readonly triggers?: ReadonlyArray<
    Trigger | { readonly name: Trigger; readonly on?: ReadonlyArray<TriggerAction> }
  >
  /** Says that it needs no rules, since every handler may use all its documents. A node with users demands one of both. */
  readonly open?: boolean
}

/** What `make` adds to a collection. @category models */
export interface WithRules<S extends DocumentSchema> {
  /**
   * Limits `db` to the documents that match the filters of these rules, and closes the collection to all code without
   * this user, except in `asSystem`. Provide the result to the node.
   *
   * A rule reads with `db`, without rules, and returns a filter, or `false` for no document. One outside `read` does
   * not exist. One that is written must match both, before and after. Without `write`, the user writes none.
   */
  rules<
    U extends User.Any,
    R extends Effect.Effect<any, any, any> = never,
    W extends Effect.Effect<any, any, any> = never,
    ReadGot = never,
    ReadFit extends Policy.Steps<unknown, Allowed<S>> = never,
    WriteGot = never,
    WriteFit extends Policy.Steps<unknown, Allowed<S>> = never
  >(
    this: Explained<
      ReadGot,
      ReadFit,
      Allowed<S>,
      unknown,
      "the filter of read",
      Explained<WriteGot, WriteFit, Allowed<S>, unknown, "the filter of write">
    >,
    user: U,
    rules: {
      readonly read: Policy.Body<U["Service"], R, Allowed<S>, ReadGot, ReadFit>
      readonly write?: Policy.Body<U["Service"], W, Allowed<S>, WriteGot, WriteFit>
    }
  ): Policy.LayerOf<R | W, User.Identifier<U>>
}

/** Who has made a write. A trigger's own writes have the author of the write that fired it. @category models */
export interface Author {
  /** The id of the call's user, even inside `asSystem`. Without one, that of the user whom `Me.as` has named. */
  readonly user?: string
  /** The name that `distri db`, `distri restore` or the dashboard gives for its operator. */
  readonly operator?: string
  /** The mutation, or the background work. */
  readonly service: string
}

/** What a trigger gets for each document that a write has changed. @category models */
export interface Change<D> {
  readonly id: string
  /** Undefined if the document was added. */
  readonly before: D | undefined
  /** Undefined if the document was deleted. */
  readonly after: D | undefined
  readonly by: Author
  /** Whether the delete of a document that it refers to has caused the change. */
  readonly isCascade: boolean
}

/** What `make` adds to a collection with the option `triggers`. @category models */
export interface WithTriggers<S extends DocumentSchema, Name extends string> {
  /**
   * The handler of a trigger. Provide the result to the node.
   *
   * It runs after the write and in its transaction, as the system. Like a mutation, it may use `db`, offer jobs and
   * publish events, and must have no other effect. If it fails, so does the transaction, and no handler can catch that.
   */
  trigger<Result extends Policy.Steps<Effect.Effect<any, any, any>, unknown>>(
    name: Name,
    handler: (change: Change<S["Type"]>) => Result
  ): Policy.TriggerLayerOf<Result extends Policy.Steps<infer Yielded, unknown> ? Yielded : never>
}

/** Marks a collection whose writes may fail with `Missing`. The member exists only as a type. @category models */
export interface WithReferences<Missing = DocumentNotFound> {
  readonly "~missing"?: Missing
}

/** What a rule returns. */
type Allowed<S extends DocumentSchema> = FilterOf<S["Encoded"]> | false

/** A document of a collection. @category models */
export type Type<C extends Any> = C["document"]["Type"]

/**
 * A document as it is stored. Filters, sorts and updates refer to this form.
 *
 * @category models
 */
export type Encoded<C extends Any> = C["document"]["Encoded"]

/** A filter on the documents of a collection. @category models */
export type Filter<C extends Any> = FilterOf<Encoded<C>>

/** @category models */
export type Client<C extends Any, E = never> = CollectionClient<C["document"], E>

const checkOptions = Checked.checker<Options<DocumentSchema>>(
  "Collection.make",
  {
    document: true,
    indexes: Checked.list,
    expires: Checked.text,
    keep: true,
    documentsMax: Checked.nonNegative,
    bytesMax: Checked.nonNegative,
    upgrades: Checked.list,
    references: true,
    triggers: Checked.list,
    open: Checked.boolean
  },
  {
    synonyms: {
      schema: "document",
      indices: "indexes",
      ttl: "expires",
      expiry: "expires",
      expiresAt: "expires",
      expireAfter: "expires",
      capped: "keep",
      retention: "keep",
      migrations: "upgrades",
      foreignKeys: "references",
      relations: "references",
      public: "open",
      isOpen: "open",
      unique: `write indexes: [{ name: "email", keys: ["email"], unique: true }]`
    }
  }
)

const checkIndex = Checked.checker<IndexOf<{}>>("an index", indexFields, {
  synonyms: {
    fields: "keys",
    isUnique: "unique",
    sparse: `mark the path that may be missing, as in keys: ["orgId", "code.$sparse"]`,
    expireAfter: "use the option expires of the collection"
  }
})

const checkDefaults = Checked.checker("Collection.over", decoding)

/**
 * Defines a collection. It is created by a node that lists it in `collections`, by the first mutation that writes to
 * it, or by `CollectionClient.create`.
 *
 * `name`: a letter, then up to 63 letters, digits, `_` or `-`. Throws a `TypeError` if the documents of an
 * upgrade cannot be told from those of a later schema, or if an upgrade forgets a field that both have.
 *
 * @category constructors
 */
export const make = <
  const Name extends string,
  S extends DocumentSchema,
  Referring extends PathOf<S["Encoded"]> = never,
  const Trigger extends string = never
>(
  name: Name,
  options: Options<S, Referring, Trigger>
): Collection<Name, S> &
  WithRules<S> &
  ([Trigger] extends [never] ? unknown : WithTriggers<S, Trigger>) &
  ([Referring] extends [never] ? unknown : WithReferences) => {
  checkOptions(options)
  // JavaScript callers may omit `options`. `over` then reports the missing schema.
  const { indexes: given, keep, open, references, triggers, ...rest } = options ?? {}
  const listed = (given ?? []).map((index) => {
    checkIndex(index)
    return pickDefined(index, Object.keys(indexFields))
  })
  const named = { ...rest, collection: name, indexes: listed }
  const bounded =
    (keep ?? undefined) === undefined ? named : { ...named, ...withBound(named as never, keep!) }
  // A function, so that a class can extend it and inherit these fields as static members.
  const definition = Object.assign(function () {}, {
    ...bounded,
    ...(open === true && { needsNoRules: true }),
    ...(triggers && { declaredTriggers: triggers }),
    ...(references && withReferences(references, bounded.indexes as never))
  }) as never
  chainOf(definition).check(definition)
  checkVectorIndexes(definition)
  const rules = (user: unknown, body: unknown) =>
    Policy.declare(definition, { collection: definition, user, body })
  const trigger = (trigger: string, body: unknown) =>
    Policy.declare({}, { collection: definition, trigger, body })
  return Object.defineProperties(definition, {
    rules: { value: rules, writable: true },
    trigger: { value: trigger, writable: true }
  })
}

/**
 * Defines a migration from the earlier schema `from`. `convert` gets the decoded document, and returns the stored
 * form of the next schema. A decoded value that it passes on unchanged is encoded again.
 *
 * A document has the newest schema that it fits, and passes through the upgrades from there on. Its `_id` is
 * kept, and so are the fields that `from` does not declare, at any depth. A top-level field from which `convert`
 * computes another is removed, unless a later schema declares it.
 *
 * `convert` must be synchronous and deterministic: it runs at each read of an older document, and
 * `make` tries it on generated ones. If it throws, that document gives a `DocumentDecodeError`.
 *
 * @category constructors
 */
export const upgrade = <From extends DocumentSchema>(
  from: From,
  convert: (document: From["Type"]) => { readonly [field: string]: Storable | undefined }
): Upgrade => makeUpgrade(from, convert)

/**
 * Returns a typed client for the collection, on top of `Database.documents` (on a node) or
 * `Client.documents`. Sends no request. `defaults` apply to every read and watch of that client.
 *
 * @category constructors
 */
export const over = <S extends DocumentSchema, E>(
  documents: Documents<E>,
  collection: Collection<string, S>,
  defaults?: DecodeOptions
): CollectionClient<S, E> => {
  const { collection: name, document } = collection
  if (name === undefined || !Schema.isSchema(document))
    throw new TypeError(
      `a collection has a name and a schema: class Notes extends Collection.make("notes", { document: Schema.Struct({ _id: Schema.String }) }) {}. Without a schema, use documents`
    )
  checkDefaults(defaults)
  return makeClient(documents, collection, defaults)
}

/**
 * Generates documents for property tests, all of which can be stored.
 *
 * @category constructors
 */
export const arbitrary = <S extends DocumentSchema>(
  collection: Collection<string, S>
): Arbitrary.Arbitrary<S["Type"]> => {
  const encode = Schema.encodeUnknownOption(collection.document)
  const decode = Schema.decodeUnknownOption(collection.document)
  const generated = Arbitrary.all({
    document: Arbitrary.schema(collection.document),
    _id: Arbitrary.schema(Schema.String.check(Schema.isMinLength(1), Schema.isMaxLength(32)))
  })
  return Arbitrary.filterMap(generated, ({ _id, document }) => {
    if (Option.exists(encode(document), isStorable)) return Result.succeed(document)
    // Small generated documents have an empty _id. Give them a valid one instead of discarding them.
    const withValidId = Option.map(encode(document), (fields) => ({ ...fields, _id }))
    return Result.fromOption(
      Option.flatMap(Option.filter(withValidId, isStorable), decode),
      constVoid
    )
  })
}

const isStorable = ({ _id, ...fields }: { readonly _id: string }) =>
  Canonical.isId(_id) && Canonical.of(fields)._tag === "Canonical"

// `undefined` is not stored, so a required field with that value would be missing when read back.
type NeverUndefined<Doc> = [RequiredKeysWithUndefined<Doc>] extends [never]
  ? unknown
  : {
      readonly "use Schema.optional, since undefined cannot be stored": RequiredKeysWithUndefined<Doc>
    }

type RequiredKeysWithUndefined<Doc> = Doc extends unknown
  ? {
      [K in keyof Doc]-?: undefined extends Doc[K] ? ({} extends Pick<Doc, K> ? never : K) : never
    }[keyof Doc]
  : never
