/**
 * Keeps the entries of Effect's `PersistedCache` and `Persistence` in the cloud's database.
 *
 * ```ts
 * const weather = Layer.unwrap(
 *   Effect.map(PersistedCache.make(fetchWeather, { storeId: "weather", timeToLive: () => "1 hour" }), (cache) =>
 *     Weather.toLayer((city) => Effect.orDie(cache.get(new Forecast({ city }))))
 *   )
 * ).pipe(Layer.provide(PersistenceDistri.layer()))
 * ```
 *
 * The collection `distri-cache` is a stored format. An entry has the `_id` "STORE KEY", and its JSON in `bytes`.
 * A large one has the rest in further documents, "STORE KEY DIGEST N", which are written before it.
 *
 * **Gotchas**: it is a cache. An entry is deleted early to make room, and one that has no room is not stored.
 */
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Persistable from "effect/persistence/Persistable"
import * as Persistence from "effect/persistence/Persistence"
import * as PrimaryKey from "effect/PrimaryKey"
import { matchesMax } from "@distri/store/command/Limits"
import type { Fields } from "@distri/store/value/Value"
import { keyDigest } from "@distri/rpc/base/keyDigest"
import * as Checked from "@distri/rpc/base/Options"
import { exactJson } from "@distri/rpc/codec/json/exactJson"
import * as JsonMarks from "@distri/rpc/codec/json/jsonMarks"
import * as Table from "./boundedTable.ts"

/** @category configuration */
export type Options = Table.Bounds

const place = "PersistenceDistri.layer"
const checkOptions = Checked.checker<Options>(place, Table.boundsTable)

/**
 * Works in the handler of a service, and wherever `Database` or `Client` is provided to it or to its user. All
 * stores share the bounds.
 *
 * @category layers
 */
export const layer = (
  options: Options = {}
): Layer.Layer<Persistence.Persistence | Persistence.BackingPersistence> =>
  Layer.unwrap(
    Effect.map(makeBacking(options), (backingWith) =>
      Layer.merge(
        Layer.effect(
          Persistence.Persistence,
          Persistence.Persistence.useSync(withExactValues)
        ).pipe(
          Layer.provide(Layer.fresh(Persistence.layer)),
          Layer.provide(backingWith(JsonMarks.parse))
        ),
        // A program that reads the backing store itself gets JSON without marks.
        backingWith(JSON.parse)
      )
    )
  )

/** Effect derives the JSON of a value from the schemas of its key, so each key gets other schemas (FN30). */
const withExactValues = ({ make }: Persistence.Persistence["Service"]) =>
  Persistence.Persistence.of({
    make: (options) =>
      Effect.map(make(options), (store) => ({
        ...store,
        get: (key) => store.get(exactKey(key)),
        getMany: (keys) => store.getMany(Array.from(keys, exactKey)),
        set: (key, exit) => store.set(exactKey(key), exit),
        setMany: (entries) =>
          store.setMany(Array.from(entries, ([key, exit]) => [exactKey(key), exit] as const))
      }))
  })

const exactKey = <K extends Persistable.Any>(key: K): K => {
  const { error, success } = key[Persistable.symbol]
  return Object.create(key, {
    [PrimaryKey.symbol]: { value: () => PrimaryKey.value(key) },
    [Persistable.symbol]: { value: { success: exactJson(success), error: exactJson(error) } }
  })
}

type Parse = (text: string) => unknown

const concurrency = 64

const makeBacking = Effect.fnUntraced(function* (options: Options) {
  checkOptions(options)
  const opened = yield* Table.open(place, "distri-cache", options, (table) => table)
  const warnOnce = Checked.makeWarnOnce()

  const makeStore = (storeId: string, parse: Parse): Persistence.BackingPersistenceStore => {
    const prefix = `${keyDigest(storeId)} `
    const idOf = (key: string) => prefix + keyDigest(key)
    const use = <A>(action: (table: Table.Table) => Effect.Effect<A, { message: string }>) =>
      Effect.mapError(Effect.flatMap(opened, action), (cause) => {
        const message = `the cache "${storeId}" failed: ${cause.message}`
        return new Persistence.PersistenceError({ message, cause })
      })
    const get = (key: string) => use((table) => read(table, idOf(key), parse))
    const set = (key: string, value: object, ttl: Duration.Duration | undefined) =>
      use((table) =>
        Effect.flatMap(write(table, idOf(key), value, ttl), (issue) => {
          if (issue === undefined) return Effect.void
          warnOnce(`the cache "${storeId}" does not store a value: ${issue}`)
          // The earlier value of this key is outdated.
          return deleteFrom(table, idOf(key))
        })
      )
    return {
      get,
      set,
      getMany: (keys) => Effect.forEach(keys, get, { concurrency }),
      // Of two entries with one key, the later counts.
      setMany: (entries) =>
        Effect.forEach(
          new Map(entries.map((each) => [each[0], each])).values(),
          (each) => set(...each),
          {
            concurrency,
            discard: true
          }
        ),
      remove: (key) => use((table) => deleteFrom(table, idOf(key))),
      clear: use((table) => deleteFrom(table, prefix))
    }
  }
  return (parse: Parse) =>
    Layer.succeed(Persistence.BackingPersistence, {
      make: (id) => Effect.sync(() => makeStore(id, parse))
    })
})

/** As base64, this fits into a document. */
const partBytes = 256 * 1024

/** Returns why the value is not stored, if it is not. */
const write = Effect.fnUntraced(
  function* (table: Table.Table, id: string, value: object, ttl = Duration.infinity) {
    const bytesMax = (yield* table.bytesMax) / 4
    const json = yield* Effect.try({
      try: () =>
        JsonMarks.lengthAtLeast(value) > bytesMax ? undefined : JsonMarks.stringify(value),
      catch: (e) => e as Error
    })
    const bytes = new TextEncoder().encode(json ?? "")
    if (json === undefined || bytes.length > bytesMax)
      return `it takes more than a quarter of bytesMax; raise that option of ${place}`
    const nowMs = yield* Clock.currentTimeMillis
    const stamp = Table.stamp(nowMs, nowMs + Duration.toMillis(ttl))
    const put = (id: string, at: number, fields?: Fields) => {
      const replace = {
        ...stamp,
        ...fields,
        bytes: bytes.slice(at * partBytes, (at + 1) * partBytes)
      }
      return Effect.as(
        table.write({ _tag: "UpdateDocument", id, replace, upsert: true }),
        undefined
      )
    }
    const parts = Math.ceil(bytes.length / partBytes)
    if (parts === 1) return yield* put(id, 0)
    // With the digest in their ids, the parts of two concurrent writers cannot mix.
    const digest = keyDigest(json)
    yield* deleteFrom(table, id)
    for (let at = 1; at < parts; at += 1) yield* put(`${id} ${digest} ${at}`, at)
    return yield* put(id, 0, { digest, parts })
  },
  Effect.catchIf(
    (error) => "_tag" in error && error._tag === "DatabaseFull",
    () => Effect.succeed("the database is full; delete data, or raise databaseLimits")
  )
)

const read = Effect.fnUntraced(function* (table: Table.Table, id: string, parse: Parse) {
  const first = (yield* table.get(id))?.document
  if (first === undefined) return undefined
  const {
    digest,
    expires,
    parts = 1
  } = first as { digest?: string; expires?: Date; parts?: number }
  // The database hides it up to a second late.
  if (expires && expires.getTime() <= (yield* Clock.currentTimeMillis)) return undefined
  const decoder = new TextDecoder()
  let json = ""
  for (let at = 0; at < parts; at += 1) {
    const part = at === 0 ? first : (yield* table.get(`${id} ${digest} ${at}`))?.document
    if (part === undefined) return undefined
    json += decoder.decode(part["bytes"] as Uint8Array, { stream: true })
  }
  return parse(json) as object
})

const deleteFrom = (table: Table.Table, prefix: string) =>
  table
    .write({ _tag: "DeleteDocuments", filter: { _id: { $prefix: prefix } }, limit: matchesMax })
    .pipe(Effect.repeat({ while: ({ modified }) => modified === matchesMax }), Effect.asVoid)
