/** Keeps a write of several requests, such as `addAll`, with the user of a page who has begun it (UI5). */
import type * as Effect from "effect/Effect"
import { identity } from "effect/Function"

export type Pin = <A, E, R>(operation: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>

/** A symbol, for the same reasons as in `uses.ts`. */
const pinKey = Symbol("pin")

export const withPin = <D extends object>(documents: D, pin: Pin): D => ({
  ...documents,
  [pinKey]: pin
})

export const pinOf = (documents: object): Pin =>
  (documents as { [pinKey]?: Pin })[pinKey] ?? identity
