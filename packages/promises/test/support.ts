/** A small program, which has one service of each kind. */
import { Collection, db, Mutation, Query, Service, User } from "@distri/core"
import { Context, Effect, Latch, Layer, Option, Schema, Stream } from "effect"
import { RpcGroup, RpcMiddleware } from "effect/rpc"

export class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
export class TooMuch extends Schema.TaggedError<TooMuch>()("TooMuch", { by: Schema.Int }) {}
export class Counters extends Collection.make("counters", {
  document: Schema.Struct({ _id: Schema.String, count: Schema.Int }),
  open: true
}) {}

class Tenant extends Context.Service<Tenant, string>()("Tenant") {}
class Tenancy extends RpcMiddleware.Service<Tenancy, { provides: Tenant }>()("Tenancy") {}

export class Add extends Mutation.make("Add", {
  user: Me,
  payload: Schema.Struct({ by: Schema.Int }),
  success: Schema.String,
  error: TooMuch
}) {}
export class Mine extends Query.make("Mine", { user: Me, success: Schema.Int }) {}
export class Where extends Service.make("Where", {
  success: Schema.String,
  middleware: [Tenancy]
}) {}
export class Sum extends Service.make("Sum", {
  payload: Schema.Struct({ start: Schema.Int, numbers: Service.input(Schema.Int) }),
  success: Schema.Int
}) {}
export class Length extends Service.make("Length", {
  payload: Service.input(Schema.Uint8Array),
  success: Schema.Int
}) {}
export class Save extends Service.make("Save", {
  payload: Schema.Struct({ file: Service.file() }),
  success: Schema.String
}) {}
/** Fails after its items, or with 0 sends one item and then waits. */
export class Count extends Service.make("Count", {
  payload: Schema.Int,
  success: Schema.Int,
  error: TooMuch,
  stream: true
}) {}
export class Hold extends Service.make("Hold") {}

export const Api = RpcGroup.make(Add, Mine, Where, Sum, Length, Save, Count, Hold)

/** `Hold` and `Count` open `started` when they wait, and `stopped` when they are interrupted. */
export const makeHandlers = () => {
  const [started, stopped] = [Latch.makeUnsafe(false), Latch.makeUnsafe(false)]
  const wait = Effect.ensuring(Effect.andThen(started.open, Effect.never), stopped.open)
  const layer = Layer.mergeAll(
    Add.toLayer(function* ({ by }) {
      if (by > 9) return yield* new TooMuch({ by })
      const { id } = yield* Me
      yield* db(Counters).update(id, { inc: { count: by } }, { upsert: true })
      return id
    }),
    Mine.toLayer(function* () {
      return Option.getOrUndefined(yield* db(Counters).get((yield* Me).id))?.count ?? 0
    }),
    Save.toLayer(({ file: { bytes, name } }) =>
      Effect.map(Stream.mkString(Stream.decodeText(bytes)), (text) => `${name}: ${text}`)
    ),
    Where.toLayer(() => Tenant),
    Layer.succeed(Tenancy, (handler, { headers }) =>
      Effect.provideService(handler, Tenant, headers["x-tenant"] ?? "nowhere")
    ),
    Sum.toLayer(({ numbers, start }) => Effect.map(Stream.runSum(numbers), (sum) => start + sum)),
    Length.toLayer((chunks) => Stream.runSum(Stream.map(chunks, ({ length }) => length))),
    Count.toLayer((to) =>
      to === 0
        ? Stream.concat(Stream.make(0), Stream.fromEffect(wait))
        : Stream.concat(Stream.range(1, to), Stream.fail(new TooMuch({ by: to })))
    ),
    Hold.toLayer(() => wait)
  )
  return {
    layer,
    started: () => Effect.runPromise(started.await),
    stopped: () => Effect.runPromise(stopped.await)
  }
}
