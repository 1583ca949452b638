/**
 * Gives each decoder valid input with a few changes. `SEED` selects other changes, `RUNS` says how many.
 * Commands, documents, filters, resume tokens, snapshots and Raft's messages have such tests in their packages.
 */
import { assert, it } from "@effect/vitest"
import { withVoters } from "@distri/raft/membership/Configuration"
import { bootstrapState } from "@distri/raft/Restored"
import { encodeBatch } from "@distri/raft/wire/RecordCodec"
import { date } from "@distri/store/value/Compare"
import * as BigDecimal from "effect/BigDecimal"
import * as Cause from "effect/Cause"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Base64Url from "effect/encoding/Base64Url"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { Random } from "../../simulation/src/random/Random.ts"
import { DatabaseServices } from "@distri/database/node/DatabaseServices"
import * as Cursors from "@distri/database/node/reads/snapshotCursors"
import * as RecordBody from "@distri/log/storage/pure/RecordBody"
import * as Envelope from "../src/peer/Envelope.ts"
import { codecsByMode } from "@distri/rpc/wire/bodies"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import * as Shape from "@distri/rpc/codec/Shape"
import * as Service from "@distri/rpc/service/Service"
import { fromTraceparent } from "@distri/rpc/wire/Tracing"
import * as Address from "@distri/rpc/transport/Address"
import { json, mutate, utf8 } from "../../harness/badInput.ts"
import { success } from "./rpc/codecs.ts"

const seed = Number(process.env["SEED"] ?? 1)
const runs = Number(process.env["RUNS"] ?? 300)

const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes)

/** A decoder returns its result, or an effect. It may refuse, but neither throw nor die. */
const assertDecodes = (decode: () => unknown, input: Uint8Array) =>
  Effect.map(
    Effect.exit(
      Effect.suspend(() => {
        const result = decode()
        return Effect.isEffect(result) ? (result as Effect.Effect<unknown, unknown>) : Effect.void
      })
    ),
    (exit) => {
      if (Exit.isFailure(exit) && Cause.hasDies(exit.cause))
        assert.fail(`${Base64Url.encode(input).slice(0, 400)}: ${Cause.pretty(exit.cause)}`)
    }
  )

const Tree: Schema.Codec<unknown> = Schema.Array(Schema.suspend(() => Tree))
class Plain extends Service.make("Plain", {
  payload: Schema.Struct({
    rows: Schema.Array(Schema.Struct({ n: Schema.optionalKey(Schema.Int), name: Schema.String })),
    byKey: Schema.Record(Schema.String, Schema.NullOr(Schema.Uint8Array)),
    cents: Schema.BigIntFromString
  })
}) {}
const plain = { rows: [{ name: "é" }, { n: 7e4, name: "é" }], byKey: { a: utf8("b") }, cents: 5n }
class Rich extends Service.make("Rich", {
  payload: Schema.Struct({
    tree: Tree,
    any: Schema.Unknown,
    price: Schema.Option(Schema.BigDecimal),
    wait: Schema.Duration,
    at: Schema.Array(Schema.Date)
  })
}) {}
const rich = {
  tree: [[], [[]]],
  any: { a: [1] },
  price: Option.some(BigDecimal.make(15n, 1)),
  wait: Duration.seconds(1),
  at: [date(0)]
}

type Case = readonly [name: string, valid: Uint8Array, decode: (bytes: Uint8Array) => unknown]

const payloadCases = (service: Service.Any, value: unknown): ReadonlyArray<Case> => {
  const asText = jsonText(service.payloadSchema)
  const asJson = utf8(success(Effect.fromResult(asText.encode(value))))
  return [
    ...Object.entries(codecsByMode).map(([mode, codecsOf]): Case => {
      const { decode, encode } = codecsOf(service).payload
      return [`${service._tag}, ${mode}`, new Uint8Array(success(encode(value))), decode]
    }),
    [
      `${service._tag}, by name`,
      asJson,
      (data) => Service.optionsOf(service).bytes.decode(data, [])
    ],
    [`${service._tag}, as text`, asJson, (data) => asText.decode(text(data))]
  ]
}

const cursor = Cursors.encode("cloud", {
  resume: { uid: 3, query: "q", position: { id: "a", values: [1, date(0), utf8("b")] } },
  pin: { home: "127.0.0.1:1", id: "p" }
} as never)
const { hardState, snapshot } = bootstrapState(withVoters(["n1/x", "n2/y"]))
const logState = { log: "l", hardState, snapshot, previousSnapshot: "", lastIndex: 1 }
const batch = encodeBatch({ hardState, snapshot, entries: [], truncateFrom: undefined })
const batches = new Uint8Array(RecordBody.batchesBytes([batch, batch]))
RecordBody.writeBatches(batches, 0, [batch, batch])

it.effect.each<Case>([
  ...payloadCases(Plain, plain),
  ...payloadCases(Rich, rich),
  ["the description of a service", Shape.encode(Shape.of(Rich)), Shape.decode],
  [
    "a cursor",
    Buffer.from(cursor, "base64url"),
    (bytes) => Cursors.decode("cloud", Base64Url.encode(bytes))
  ],
  ["the head of a log segment", RecordBody.encodeHead(logState), RecordBody.decodeHead],
  [
    "a compaction record",
    RecordBody.encodeCompaction({ hardState, snapshot, keepFrom: 1 }),
    RecordBody.decodeCompaction
  ],
  ["a record of batches", batches, RecordBody.decodeBatches],
  [
    "an envelope",
    Envelope.toBytes({ sealId: new Uint8Array(16), body: utf8("x".repeat(40)) }),
    Envelope.fromBytes
  ],
  ["an address", utf8("[::1]:7400"), (bytes) => Address.parse(text(bytes))],
  [
    "a traceparent",
    utf8(`00-${"a".repeat(32)}-${"b".repeat(16)}-01`),
    (bytes) => fromTraceparent(text(bytes))
  ]
])("[LI32] %s: changed input gives a value or a refusal", ([name, valid, decode]) =>
  Effect.gen(function* () {
    const random = new Random(seed, name)
    for (let run = 0; run < runs; run++) {
      const input = mutate(random, valid)
      yield* assertDecodes(() => decode(input), input)
    }
  })
)

it.effect("[LI32] any JSON gives the database's services a payload or a refusal", () =>
  Effect.gen(function* () {
    const random = new Random(seed, "by name")
    const services = Array.from(DatabaseServices.requests.values()) as ReadonlyArray<Service.Any>
    for (let run = 0; run < runs; run++) {
      const { decode } = Service.optionsOf(random.pick(services)).bytes
      const input = utf8(`{"${random.pick(["a", "filter", "name"])}":${json(random, 20_000)}}`)
      yield* assertDecodes(() => decode(input, ["notes"]), input)
    }
  })
)
