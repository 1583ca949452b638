/**
 * Defines the values in a document: JSON, plus dates and byte arrays.
 *
 * In memory a date is a `Date` and bytes are a `Uint8Array`, so typed code reads documents as they
 * are. In JSON text they are `{"$date": ms}` and `{"$bytes": base64}`, which is unambiguous because
 * a field name never begins with `$`.
 *
 * **Gotchas**
 *
 * All readers share the stored values. A change in place would corrupt this node's replica, so a program gets
 * only copies (`Copy.ts`).
 */

/** @category models */
export type Value =
  | null
  | boolean
  | number
  | string
  | Date
  | Uint8Array
  | ReadonlyArray<Value>
  | { readonly [field: string]: Value }

/** An object value: a document, or one inside it. @category models */
export interface Fields {
  readonly [field: string]: Value
}

/** A document that is stored has an `_id` of 1 to 128 bytes. @category models */
export interface Document extends Fields {
  readonly _id: string
}
