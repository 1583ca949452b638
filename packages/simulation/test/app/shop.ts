/** A small application for `Sim.check`. Each test replaces one handler by a wrong one. */
import { CloudNode, Collection, Database, db, Mutation, Query, Service, User } from "@distri/core"
import { Effect, Layer, Option, Schema } from "effect"
import { RpcGroup } from "effect/rpc"

const { Int, String: Text, Struct } = Schema

export class Me extends User.make("Me", Struct({ id: Text })) {}
export class Missing extends Schema.TaggedError<Missing>()("Missing", {}) {}

export class Carts extends Collection.make("carts", {
  document: Struct({ _id: Text, owner: Text, items: Int }),
  open: true
}) {}

const ofCart = { payload: Struct({ cartId: Text.check(Schema.isNonEmpty()) }), error: Missing }

/** Returns nothing, so the id is only in the database. */
export class Open extends Mutation.make("Open", { user: Me }) {}
export class Add extends Service.make("Add", { ...ofCart, success: Int, repeat: "once" }) {}
export class Total extends Query.make("Total", { success: Int }) {}
export class Peek extends Service.make("Peek", { ...ofCart, success: Int, repeat: "read" }) {}
export class Touch extends Service.make("Touch", { success: Int, repeat: "keyed" }) {}

export const carts = Database.useSync(({ documents }) => Collection.over(documents, Carts))

export const itemsOf = Effect.fnUntraced(function* (id: string) {
  const found = yield* Effect.mapError((yield* carts).get(id), () => new Missing())
  return Option.isSome(found) ? found.value.document.items : yield* new Missing()
})

const right = {
  open: Open.toLayer(function* () {
    yield* db(Carts).add({ owner: (yield* Me).id, items: 0 })
  }),
  add: Add.toLayer(
    Effect.fnUntraced(function* ({ cartId }) {
      const items = yield* itemsOf(cartId)
      yield* Effect.orDie((yield* carts).update(cartId, { inc: { items: 1 } }))
      return items
    })
  ),
  total: Total.toLayer(function* () {
    return (yield* db(Carts).find({})).reduce((sum, { items }) => sum + items, 0)
  }),
  peek: Peek.toLayer(({ cartId }) => itemsOf(cartId)),
  touch: Touch.toLayer(() => Effect.succeed(1))
}

export const shop =
  (wrong: Partial<typeof right> = {}) =>
  (options: Parameters<typeof CloudNode.layer<never>>[1]) =>
    CloudNode.layer(RpcGroup.make(Open, Add, Total, Peek, Touch), {
      ...options,
      collections: [Carts]
    }).pipe(Layer.provide(Layer.mergeAll(Layer.empty, ...Object.values({ ...right, ...wrong }))))
