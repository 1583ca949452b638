/** The services and the collection that are fuzzed: one for each way in which a value is decoded. */
import { Collection, db, Mutation, Query, Service, User } from "@distri/core"
import { Effect, Layer, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"

const Comment: Schema.Codec<unknown> = Schema.Struct({
  replies: Schema.Array(Schema.suspend(() => Comment))
})
const Rows = Schema.Array(Schema.Struct({ n: Schema.optionalKey(Schema.Int) }))
const Me = User.make(
  "Me",
  Schema.Struct({ id: Schema.String, more: Schema.optionalKey(Schema.Unknown) })
)

export class Notes extends Collection.make("notes", {
  document: Schema.Struct({
    _id: Schema.String,
    a: Schema.optionalKey(Schema.Json),
    due: Schema.optionalKey(Schema.Date),
    cents: Schema.optionalKey(Schema.BigIntFromString)
  }),
  open: true
}) {}

const echo = (name: string, schema: Schema.Top, sample: string) => ({
  service: Service.make(name, { payload: schema, success: schema }) as unknown as Service.Any,
  sample
})

/** Each returns its payload. `sample` is a valid one, as JSON. */
export const echoes = [
  echo("Untyped", Schema.Unknown, '{"a":[1,"b"]}'),
  echo("Json", Schema.Json, '{"a":[1,"b"]}'),
  echo("Recursive", Comment, '{"replies":[{"replies":[]}]}'),
  echo("Rows", Rows, '[{},{"n":70000}]'),
  echo("Table", Schema.Record(Schema.String, Schema.NullOr(Schema.Finite)), '{"a":1.5,"b":null}'),
  echo("Texts", Schema.Array(Schema.String), '["a","é"]'),
  echo("Blobs", Schema.Array(Schema.Uint8Array), '["","AA=="]'),
  echo("Dates", Schema.Array(Schema.Date), '["2030-01-01T00:00:00Z"]'),
  echo("Integer", Schema.BigInt, '"123456789012345678901234567890"'),
  echo("Integers", Schema.Array(Schema.BigInt), '["1","-2"]'),
  echo("Decimal", Schema.BigDecimal, '"1.5"'),
  echo("Parsed", Schema.BigIntFromString, '"15"'),
  echo(
    "Dated",
    Schema.Array(
      Schema.Struct({ n: Schema.optionalKey(Schema.Int), at: Schema.optionalKey(Schema.Date) })
    ),
    '[{"n":1},{"n":2}]'
  )
]

/** Keeps its payload for a moment, so that many are in memory at once. */
export class Keep extends Service.make("Keep", { payload: Rows, success: Schema.Int }) {}
export class Upload extends Service.make("Upload", { payload: Service.input(Schema.Unknown) }) {}
export class Who extends Service.make("Who", { user: Me, success: Schema.String }) {}
export class Look extends Query.make("Look", { payload: Schema.Unknown, success: Schema.Int }) {}
export class Touch extends Mutation.make("Touch", { payload: Schema.Unknown }) {}

export const Api = RpcGroup.make(
  ...echoes.map(({ service }) => service),
  Keep,
  Upload,
  Who,
  Look,
  Touch
)

export const Handlers = Layer.mergeAll(
  Keep.toLayer((rows) =>
    Effect.delay(
      Effect.sync(() => rows.length),
      "20 millis"
    )
  ),
  Upload.toLayer(Stream.runDrain),
  Who.toLayer(() => Effect.map(Me, ({ id }) => id)),
  Look.toLayer(() => db(Notes).count()),
  Touch.toLayer(() => Effect.asVoid(db(Notes).count())),
  ...echoes.map(({ service }) =>
    (service as unknown as typeof Keep).toLayer(Effect.succeed as never)
  )
)
