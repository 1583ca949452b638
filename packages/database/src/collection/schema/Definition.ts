/** The definition of a collection, as `Collection.make` returns it. */
import type * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"
import type { IndexSchema } from "@distri/store/command/Command"
import type { Fields } from "@distri/store/value/Value"
import type { Bound } from "./keep.ts"

/**
 * The types that a field may be encoded as. Other Effect types need a schema that encodes to one of these:
 * `DateTimeUtcFromDate` for a `DateTime.Utc`, `OptionFromOptionalKey` for an `Option`.
 *
 * @category models
 */
export type Storable =
  | null
  | boolean
  | number
  | string
  | Date
  | Uint8Array
  | ReadonlyArray<Storable>
  | { readonly [field: string]: Storable | undefined }

/**
 * The schema of a collection's documents. It must not require Effect services. `_id` may have a brand and
 * checks, but no transformation.
 *
 * @category models
 */
export type DocumentSchema = Schema.Codec<
  { readonly _id: string },
  { readonly _id: string; readonly [field: string]: Storable | undefined }
>

/**
 * Says that a field has the `_id` of a document of `to`, or a list of such ids.
 *
 * @category models
 */
export interface Reference {
  /** The collection. Give its name if it is defined later, or is this one. */
  readonly to: { readonly collection: string } | string
  /**
   * What a delete of that document does. `cascade` deletes this one too. `clear` sets the field to `null`, removes it,
   * or takes the id out of its list. `refuse`, the default, fails the delete with `ConditionFailed`.
   */
  readonly onDelete?: "cascade" | "clear" | "refuse"
}

/** A `Reference` with its field. @internal */
export interface DeclaredReference extends Reference {
  readonly path: string
  /** The field of `to` that it names. Default `_id`. */
  readonly key?: string
  /** For a library's own collections: a write may name a missing document. */
  readonly isUnchecked?: boolean
  /** The field may also name a document of another collection, so a missing one proves nothing. */
  readonly isShared?: boolean
}

/** The name, schema, indexes and limits of a collection. @category models */
export interface Definition<S extends DocumentSchema> {
  readonly collection: string
  readonly document: S
  readonly indexes: ReadonlyArray<typeof IndexSchema.Type>
  readonly expires?: string
  readonly documentsMax?: number
  readonly bytesMax?: number
  readonly upgrades?: ReadonlyArray<Upgrade>
  /** The option `open`, under a name that no class of a program has for a member of its own. */
  readonly needsNoRules?: boolean
  /** @internal */
  readonly declaredReferences?: ReadonlyArray<DeclaredReference>
  /** The option `keep`. @internal */
  readonly declaredBound?: Bound
  /** The option `triggers`. @internal */
  readonly declaredTriggers?:
    | ReadonlyArray<string | { readonly name: string; readonly on?: ReadonlyArray<TriggerAction> }>
    | undefined
  /** The options of `History.make`, if that has made it. @internal */
  readonly declaredHistory?: {
    readonly of: Any
    readonly fields: ReadonlyArray<string>
    readonly retentionMs: number
    readonly tenant: string | undefined
    readonly on: ReadonlyArray<TriggerAction> | undefined
  }
  /** The names of its histories. @internal */
  readonly recordedIn?: ReadonlyArray<string>
  /** By field, the spelling in which the collection's owner looks a string up. @internal */
  readonly lookupSpellings?: Readonly<Record<string, (text: string) => unknown>>
  /** A group of documents keeps one that `matches`, for as long as it has any. @internal */
  readonly requiredMember?: {
    readonly groupBy: string
    readonly matches: (document: Fields) => boolean
    /** A filter that finds at least those documents. */
    readonly candidates: Fields
    readonly explain: (group: string) => string
  }
}

/** The class that `make` returns. It is never instantiated. @category models */
export interface Collection<Name extends string, S extends DocumentSchema> extends Definition<S> {
  new (_: never): {}
  readonly collection: Name
}

/** @category models */
export type TriggerAction = "add" | "update" | "delete"

/** @category models */
export type Any = Collection<string, DocumentSchema>

/**
 * Converts a stored document from one earlier schema to the next. If the document does not fit that earlier
 * schema, returns it unchanged.
 *
 * @category models
 */
export type Upgrade = (stored: Fields) => Effect.Effect<Fields>
