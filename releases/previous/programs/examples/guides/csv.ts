/** The computed download of docs/guides/uploads.md. */
import { Client, CursorInvalid, db, Query, Service } from "distri"
import { App } from "distri/app"
import { Effect, Option, Schema, Stream } from "effect"
import { Products } from "./shop.ts"

class ListProducts extends Query.make("ListProducts", {
  payload: Schema.Struct({ cursor: Schema.optional(Schema.String) }),
  success: Schema.Struct({
    documents: Schema.Array(Products.document),
    next: Schema.optionalKey(Schema.String)
  }),
  error: CursorInvalid
}) {}

const listProducts = ListProducts.toLayer(function* ({ cursor }) {
  return yield* db(Products).page({ limit: 500, cursor })
})

class ExportStock extends Service.make("ExportStock", {
  http: "GET /stock.csv",
  success: Service.FilePart,
  stream: true
}) {}

const loadPage = Effect.fn(function* (cursor: string | undefined) {
  const client = yield* Client
  const page = yield* Effect.orDie(client.call(ListProducts, { cursor }))
  return [page.documents, Option.fromUndefinedOr(page.next)] as const
})

const quoted = (text: string) => {
  // A spreadsheet would run such a text as a formula.
  const inert = /^[=+\-@\t\r]/.test(text) ? `'${text}` : text
  return `"${inert.replaceAll('"', '""')}"`
}

const exportStock = ExportStock.toLayer(() => {
  const products = Stream.paginate(undefined, loadPage)
  const rows = Stream.map(products, ({ _id, stock }) => `${quoted(_id)},${stock}\r\n`)
  const text = Stream.concat(Stream.make("product,stock\r\n"), rows)
  const file = { name: "stock.csv", type: "text/csv" }
  return Stream.concat(Stream.make(file), Stream.encodeText(text))
})

export const app = App.make({
  name: "shop",
  api: [ExportStock],
  internal: [ListProducts],
  collections: [Products],
  handlers: [listProducts, exportStock]
})
