/** The clients of a rehearsal. Each calls the services of its own release, with values of stored documents. */
import { Client } from "@distri/core/client/Client"
import type { Database } from "@distri/core/database/Database"
import * as Service from "@distri/core/rpc/Service"
import type { Fields } from "@distri/store/value/Value"
import * as Arbitrary from "effect/Arbitrary"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import * as RpcSchema from "effect/rpc/RpcSchema"
import * as Schema from "effect/Schema"
import type { Random } from "../random/Random.ts"

/** Some stored documents, by collection. */
export type Samples = ReadonlyMap<string, ReadonlyArray<Fields>>

const sampleSize = 20
const pauseMs = 100

export const sample = Effect.fnUntraced(function* ({
  collections,
  documents
}: Database["Service"]) {
  const samples = new Map<string, ReadonlyArray<Fields>>()
  for (const { name } of yield* collections) {
    if (name.startsWith("distri--")) continue
    const { found } = yield* documents.read({ collection: name }, { limit: sampleSize })
    samples.set(
      name,
      found.map(({ document }) => document)
    )
  }
  return samples as Samples
})

/** For `order` or `orderId`: the ids of `orders`, and the values of that field. Otherwise all ids. */
const candidates = (samples: Samples, field: string): ReadonlyArray<unknown> => {
  const stem = field.replace(/_?id$/i, "").toLowerCase()
  const named = Array.from(samples).flatMap(([name, all]) =>
    all.map((document) => (name.toLowerCase().startsWith(stem) ? document["_id"] : document[field]))
  )
  const texts = named.filter(Predicate.isString)
  return texts.length > 0 ? texts : [...samples.values()].flat().map((each) => each["_id"])
}

const draw = Effect.fnUntraced(function* (schema: Schema.Top, samples: Samples, random: Random) {
  const options = { count: 1, size: 8, seed: random.below(2 ** 30) }
  let [value] = yield* Arbitrary.sampleEffect(Arbitrary.schema(schema), options)
  const fields = Predicate.isString(value) ? [""] : Object.keys(Object(value))
  for (const field of fields) {
    const isText = field === "" || Predicate.isString(Object(value)[field])
    const known = isText && random.chance(0.8) ? candidates(samples, field) : []
    if (known.length === 0) continue
    const text = random.pick(known)
    const changed = field === "" ? text : { ...(value as object), [field]: text }
    if (Schema.is(schema)(changed)) value = changed
  }
  return value
})

export interface Caller {
  /** The services to call now. */
  readonly services: () => ReadonlyArray<Service.Any>
  readonly samples: () => Samples
  readonly onCall: (service: string, error: unknown) => void
  readonly users: ReadonlyArray<unknown> | undefined
  readonly random: Random
}

/** Calls the services in turn, for ever. Streams, and payloads that cannot be drawn, are left out. */
export const callForEver = Effect.fnUntraced(function* ({ onCall, random, users, ...now }: Caller) {
  const client = yield* Client
  const call = Effect.fnUntraced(function* (service: Service.Any) {
    const { user } = Service.traits(service)
    const payload = yield* draw(service.payloadSchema, now.samples(), random)
    const plain: Effect.Effect<unknown, unknown> = client.call(service, payload, {
      timeout: "5 seconds"
    })
    const asUser = user
      ? Effect.provideService(
          plain,
          user,
          users?.length ? random.pick(users) : yield* draw(user.schema, now.samples(), random)
        )
      : plain
    yield* Effect.match(asUser, {
      onSuccess: () => onCall(service._tag, undefined),
      onFailure: (error) => onCall(service._tag, error)
    })
  })
  for (let turn = 0; ; turn++) {
    yield* Effect.sleep(pauseMs)
    const all = now.services().filter((each) => !RpcSchema.isStreamSchema(each.successSchema))
    if (all.length > 0) yield* Effect.forkChild(Effect.exit(call(all[turn % all.length]!)))
  }
})
