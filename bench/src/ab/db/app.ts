/** Mutations that repeat one call of `db`, with and without access rules and a reference, and time it. */
import { asSystem, Collection, db, Mutation, User } from "@distri/core"
import { makeBy } from "effect/Array"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"

const { Array: List, Boolean, Finite, Int, Literals, NullOr, String: Text, Struct } = Schema

export const methods = ["add", "update", "get"] as const
/** About as many as an order of TPC-C has. */
export const callsPerMutation = 20

export class Member extends User.make("Member", Struct({ id: Text })) {}
export class Fill extends Mutation.make("Fill", { payload: Int }) {}
/** Returns the microseconds of one call. */
export class Repeat extends Mutation.make("Repeat", {
  user: Member,
  payload: Struct({ method: Literals(methods), isRuled: Boolean }),
  success: Finite
}) {}
export class Services extends RpcGroup.make(Fill, Repeat) {}

export const shop = "acme"
export const [pages, pageSize] = [40, 250]

const Shops = Collection.make("shops", { document: Struct({ _id: Text }), open: true })
const stock = {
  document: Struct({
    _id: Text,
    shop: Text,
    item: Int,
    quantity: Int,
    shelves: List(Text),
    sold: Int,
    orders: Int,
    note: Text
  })
}
const lines = {
  document: Struct({
    _id: Text,
    shop: Text,
    order: Int,
    number: Int,
    item: Int,
    deliveredAt: NullOr(Schema.Date),
    quantity: Int,
    amount: Int,
    shelf: Text
  }),
  indexes: [{ name: "order", keys: ["shop", "order"] }]
} as const
const references = { shop: { to: Shops, onDelete: "cascade" } } as const

const plain = {
  Stock: Collection.make("stock", { ...stock, open: true }),
  Lines: Collection.make("lines", { ...lines, open: true })
}
const ruled = {
  Stock: Collection.make("ruled-stock", { ...stock, references }),
  Lines: Collection.make("ruled-lines", { ...lines, references })
}
export const collections = [Shops, ...Object.values(plain), ...Object.values(ruled)]

const shelf = "abcdefghijklmnopqrstuvwx"

const fill = Fill.toLayer(function* (page) {
  const all = makeBy(pageSize, (at) => {
    const item = page * pageSize + at
    const shelves = makeBy(10, () => shelf)
    return { _id: `i${item}`, shop, item, quantity: 0, shelves, sold: 0, orders: 0, note: shelf }
  })
  if (page === 0) yield* db(Shops).add({ _id: shop })
  yield* db(plain.Stock).addAll(all)
  yield* asSystem(db(ruled.Stock).addAll(all))
})

let serial = 0
const nextItem = () => `i${(++serial * 7919) % (pages * pageSize)}`

const calls = {
  get: ({ Stock }: typeof ruled) => db(Stock).getOrFail(nextItem()),
  update: ({ Stock }: typeof ruled) =>
    db(Stock).update(nextItem(), { set: { quantity: 50 }, inc: { sold: 5, orders: 1 } }),
  add: ({ Lines }: typeof ruled) => {
    const [order, number] = [Math.floor(++serial / 10), serial % 10]
    return db(Lines).add({
      _id: `${order}-${number}`,
      shop,
      order,
      number,
      item: 12_345,
      deliveredAt: null,
      quantity: 5,
      amount: 12_345,
      shelf
    })
  }
}

const repeat = Repeat.toLayer(function* ({ isRuled, method }) {
  const startMs = performance.now()
  for (let count = 0; count < callsPerMutation; count += 1)
    yield* calls[method]((isRuled ? ruled : plain) as typeof ruled) as Effect.Effect<unknown>
  return (1000 * (performance.now() - startMs)) / callsPerMutation
})

const ofShop = ({ id }: { readonly id: string }) => Effect.succeed({ shop: id })

export const handlers = Layer.mergeAll(
  fill,
  repeat,
  ruled.Stock.rules(Member, { read: ofShop, write: ofShop }),
  ruled.Lines.rules(Member, { read: ofShop, write: ofShop })
)
