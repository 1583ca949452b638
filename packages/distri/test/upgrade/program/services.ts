/**
 * The services and collections of the upgrade check: one file, which the nodes and clients of both
 * releases run.
 *
 * The programs in this folder are copied beside the package of the previous release, so they import the
 * packages by name, as users do, and only what both releases have.
 */
import { Collection, Service } from "@distri/core"
import { Schema } from "effect"
import { RpcGroup } from "effect/rpc"

/** One value of each kind that a schema may encode in its own way. */
export const Parcel = Schema.Struct({
  text: Schema.String,
  numbers: Schema.Array(Schema.Number),
  at: Schema.DateTimeUtcFromDate,
  data: Schema.Uint8Array,
  note: Schema.optionalKey(Schema.NullOr(Schema.String))
})

/** Returns the parcel with its text and its numbers reversed. */
export class Turn extends Service.make("Turn", {
  payload: Parcel,
  success: Parcel,
  repeat: "pure"
}) {}

/** Returns the bytes reversed. */
export class Reverse extends Service.make("Reverse", {
  payload: Schema.Uint8Array,
  success: Schema.Uint8Array,
  repeat: "pure"
}) {}

export class DivisionByZero extends Schema.TaggedError<DivisionByZero>()("DivisionByZero", {
  dividend: Schema.Int,
  advice: Schema.Array(Schema.String)
}) {}

export const advice = ["divide by", "another number"]

export class Divide extends Service.make("Divide", {
  payload: Schema.Struct({ dividend: Schema.Int, divisor: Schema.Int }),
  success: Schema.Number,
  error: DivisionByZero,
  repeat: "pure"
}) {}

/** Must not run twice, so no client repeats it (`repeat: "once"`). Returns the ticket. */
export class Book extends Service.make("Book", {
  payload: Schema.String,
  success: Schema.String
}) {}

/** Adds one to a counter, through the database of the node, and returns the sum. */
export class Visit extends Service.make("Visit", {
  payload: Schema.String,
  success: Schema.Int,
  repeat: "keyed"
}) {}

export class Services extends RpcGroup.make(Turn, Reverse, Divide, Book, Visit) {}

/** The writes of a client, numbered from 0. */
export class Marks extends Collection.make("marks", {
  document: Schema.Struct({
    _id: Schema.String,
    client: Schema.String,
    number: Schema.Int,
    at: Schema.DateTimeUtcFromDate,
    data: Schema.Uint8Array
  }),
  indexes: [{ name: "client", keys: ["client", "number"] }]
}) {}

export class Counters extends Collection.make("counters", {
  document: Schema.Struct({ _id: Schema.String, count: Schema.Int })
}) {}

/** Written and read by bytes only. */
export class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String })
}) {}

export const cluster = "upgrade"
