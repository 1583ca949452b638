/** The application of the rounds: mutations, a topic, limits and a cache. */
import { Client, CloudNode, Collection, db, Mutation, PersistenceDistri } from "distri"
import { RateLimiterDistri, Service, Topic, User } from "distri"
import { DateTime, Effect, Layer, Predicate, Schema } from "effect"
import { Persistable, PersistedCache, RateLimiter } from "effect/persistence"
import { RpcGroup } from "effect/rpc"
import { randomBytes, randomUUID } from "node:crypto"
import type { Unpacked } from "../shared/archive.ts"
import { patiently } from "../shared/assertions.ts"
import type { Place } from "../shared/cloud.ts"
import { plain } from "../shared/documents.ts"

const centuries = "50000 weeks"
export const far = new Date("2100-01-01T00:00:00.000Z")

export class Me extends User.make("Me", Schema.Struct({ id: Schema.String }), { trust: ["web"] }) {}

class Entries extends Collection.make("entries", {
  document: Schema.Struct({
    _id: Schema.String,
    note: Schema.String,
    receipt: Schema.String,
    on: Schema.Date
  }),
  indexes: [{ name: "receipt", keys: ["receipt"], unique: true }],
  open: true
}) {}

/** What each consumer has handled, in its order. */
class Seen extends Collection.make("seen", {
  document: Schema.Struct({ _id: Schema.String, events: Schema.Array(Schema.String) }),
  open: true
}) {}

const Note = Schema.Struct({ note: Schema.String, on: Schema.Date })

class Booked extends Topic.make("Booked", Note) {}

class Declined extends Schema.TaggedError<Declined>()("Declined", { receipt: Schema.String }) {}

const schemas = {
  payload: Note,
  success: Schema.Struct({
    id: Schema.String,
    receipt: Schema.String,
    on: Schema.Date,
    seal: Schema.Uint8Array
  }),
  error: Declined
}

export class Book extends Mutation.make("Book", schemas) {}
class BookMine extends Mutation.make("BookMine", { ...schemas, user: Me }) {}

export class Login extends Service.make("Login", {
  payload: Schema.String,
  limit: { calls: 2, per: "365 days", by: (name) => name }
}) {}

export class Post extends Mutation.make("Post", {
  user: Me,
  limit: { calls: 2, per: "365 days" }
}) {}

/** The receipt is random, and the handler never fails, so only a stored outcome can give the first answer again. */
const book = Effect.fnUntraced(function* ({ note, on }: typeof Note.Type) {
  const receipt = randomUUID()
  const id = yield* Effect.orDie(db(Entries).add({ note, receipt, on }))
  yield* Booked.publish({ note: `${note}, first`, on })
  yield* Booked.publish({ note: `${note}, then`, on })
  return { id, receipt, on, seal: new Uint8Array(randomBytes(8)) }
})

export const consumers = ["current", "absent", "stuck"] as const

const consumer = (name: string) =>
  Booked.consume(name, function* ({ note, on }, { id, time }) {
    const line = `${id} ${DateTime.formatIso(time)} ${on.toISOString()} ${note}`
    yield* db(Seen).update(name, { push: { events: line } }, { upsert: true })
  })

const cluster = "fixture"

/** `file` has the keys. The program is the client `web`. */
export const bank = (file: Unpacked) => ({
  cluster,
  key: file("keys/cloud.key"),
  clientKey: file("keys/web.key"),
  node: (place: Place) =>
    Layer.mergeAll(Layer.empty, ...consumers.map(consumer)).pipe(
      Layer.provideMerge(
        CloudNode.layer(RpcGroup.make(Book, BookMine, Login, Post), { cluster, ...place })
      ),
      Layer.provide([
        Book.toLayer(book),
        BookMine.toLayer(book),
        Login.toLayer(() => Effect.void),
        Post.toLayer(() => Effect.void)
      ])
    )
})

export const seenBy = (consumer: string) =>
  Client.use(({ collection }) =>
    collection(Seen).read({ filter: { _id: consumer } }, patiently)
  ).pipe(Effect.map(({ found }) => found[0]?.document.events ?? []))

const outcomeOf = <A, E extends { readonly _tag: string }, R>(call: Effect.Effect<A, E, R>) =>
  Effect.match(call, {
    onSuccess: plain,
    onFailure: (error) => ({
      error: error._tag,
      ...(Predicate.hasProperty(error, "receipt") && { receipt: error.receipt })
    })
  })

/** Repeats the calls of a round that have an idempotency key, and returns their outcomes. */
export const repeatCalls = Effect.fnUntraced(function* (round: string) {
  const { call } = yield* Client
  const payload = (note: string) => ({ note: `${note} ${round}`, on: far })
  const book = (note: string, idempotencyKey: string) =>
    outcomeOf(call(Book, payload(note), { ...patiently, idempotencyKey }))
  const mine = call(BookMine, payload("mine"), { ...patiently, idempotencyKey: `mine/${round}` })
  return {
    success: yield* book("Grüße 東京", `fixture/${round}`),
    error: yield* book("declined", `declined/${round}`),
    defect: yield* book("defect", `defect/${round}`),
    longKey: yield* book("long key", round.padEnd(120, "k")),
    // A key as a client generates it, and gives it to the caller in an `UnknownOutcome`.
    generatedKey: yield* book("generated key", `distri-slot/fixture-${round}/7`),
    // Two users have one key.
    ada: yield* outcomeOf(Me.as({ id: "ada" })(mine)),
    bob: yield* outcomeOf(Me.as({ id: "bob" })(mine))
  }
})

class Forecast extends Persistable.Class<{ payload: { city: string } }>()("Forecast", {
  primaryKey: ({ city }) => city,
  success: Schema.String
}) {}

/** The beginning and the length of two cached values. The second is larger than a document. */
export const cached = (round: string) =>
  Effect.gen(function* () {
    const cache = yield* PersistedCache.make(
      ({ city }: Forecast) => Effect.succeed(`${city} is not cached`),
      {
        storeId: "forecasts",
        timeToLive: () => centuries
      }
    )
    return yield* Effect.forEach([`Zürich ${round}`, `large ${round}`], (city) =>
      Effect.map(cache.get(new Forecast({ city })), (text) => `${text.slice(0, 36)} ${text.length}`)
    )
  }).pipe(Effect.scoped, Effect.provide(PersistenceDistri.layer()))

/** Takes one of three tokens from each of two limiters, and returns how many remain. */
export const takeTokens = (round: string) =>
  Effect.forEach(
    ["fixed-window", "token-bucket"] as const,
    Effect.fnUntraced(function* (algorithm) {
      const { remaining } = yield* (yield* RateLimiter.RateLimiter).consume({
        algorithm,
        key: `${algorithm} ${round}`,
        limit: 3,
        window: centuries,
        onExceeded: "fail"
      })
      return Math.floor(remaining)
    })
  ).pipe(Effect.provide(RateLimiterDistri.layer()))
