// HTML forms at the gateway: urlencoded ones fill a payload, and multipart ones bring a `Service.file`.
import { CloudNode, Service } from "distri"
import { Gateway } from "distri/gateway"
import { Effect, Layer, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import * as assert from "node:assert/strict"
import { freeAddresses, has, listen, run } from "../../2026-12-27/api/support.ts"

const Order = Schema.Struct({
  shop: Schema.String, isbn: Schema.String, count: Schema.Int, gift: Schema.Boolean, on: Schema.Date, tag: Schema.Array(Schema.String), note: Schema.optionalKey(Schema.String)
})
class Place extends Service.make("Place", { http: "POST /shops/:shop/orders", payload: Order, success: Order }) {}
class Attach extends Service.make("Attach", {
  http: "POST /albums/:album",
  payload: Schema.Struct({ album: Schema.String, size: Schema.optionalKey(Schema.Struct({ width: Schema.Int })), caption: Schema.optionalKey(Schema.String), picture: Service.file({ bytesMax: 500_000 }) }),
  success: Schema.Json
}) {}
const Api = RpcGroup.make(Place, Attach)
const Node = CloudNode.layer(Api, { listen }).pipe(Layer.provide([
  Place.toLayer(Effect.succeed),
  Attach.toLayer(({ picture: { bytes, name, type }, ...fields }) =>
    Effect.map(Effect.orDie(Stream.runCollect(bytes)), (chunks) => ({ ...fields, name, type, hex: Buffer.concat(chunks).toString("hex") })))
]))
const [gateway = ""] = await freeAddresses(1)

const check = async () => {
  const post = async (path: string, body: URLSearchParams | FormData | Blob, headers: Record<string, string> = {}) => {
    const response = await fetch(`http://${gateway}${path}`, { method: "POST", body, headers })
    return { status: response.status, body: await response.json() }
  }
  const place = (fields: string, query = "") => post(`/shops/north/orders${query}`, new URLSearchParams(`isbn=007&on=2030-12-31&${fields}`))
  assert.deepEqual(await place("count=2&gift=on&tag=a+b&tag=Grüße%26&note=&csrf=dropped"), {
    status: 200, body: { shop: "north", isbn: "007", count: 2, gift: true, on: "2030-12-31T00:00:00.000Z", tag: ["a b", "Grüße&"] }
  })
  // The path wins over the form, and the query string adds to it.
  has(await place("shop=south&gift=0&tag[]=a", "?count=3"), { status: 200, body: { shop: "north", count: 3, gift: false, tag: ["a"] } })
  has(await place("count=many&gift=on&tag=a"), { status: 400, body: { issues: [{ path: ["count"] }] } })

  const form = (...fields: Array<[string, string | File]>) => fields.reduce((all, [name, value]) => (all.append(name, value), all), new FormData())
  const fileOf = (bytes: Uint8Array<ArrayBuffer>) => new File([bytes], "cat.png", { type: "image/png" })
  const bytes = Buffer.alloc(200_000, "\r\n--\0\xff", "latin1")
  const [large, small] = [fileOf(bytes), fileOf(Uint8Array.of(1, 2))]
  const { body, status } = await post("/albums/pets", form(["caption", "Grüße"], ["size", '{"width":3}'], ["picture", large]))
  assert.deepEqual({ status, body }, { status: 200, body: { album: "pets", caption: "Grüße", size: { width: 3 }, name: "cat.png", type: "image/png", hex: bytes.toString("hex") } })
  has(await post("/call/Attach", form(["album", "pets"], ["picture", fileOf(new Uint8Array(0))])), { status: 200, body: { album: "pets", hex: "" } })
  has(await post("/albums/pets?caption=raw", small, { "content-disposition": 'attachment; filename="raw.png"' }), { status: 200, body: { caption: "raw", name: "raw.png", type: "image/png", hex: "0102" } })
  // There is exactly one file, and it comes last.
  for (const wrong of [form(["caption", "no file"]), form(["picture", small], ["caption", "late"]), form(["picture", small], ["picture", small])]) has(await post("/albums/pets", wrong), { status: 400 })
  has(await post("/albums/pets", form(["picture", fileOf(new Uint8Array(500_001))])), { status: 413 })
  has(await post("/shops/north/orders", form(["isbn", "007"])), { status: 415 })
}
await run(Effect.andThen(Layer.build(Layer.provide(Gateway.layer({ listen: gateway, services: Api }), Node)), Effect.promise(check)))
console.log("ok forms: urlencoded, multipart, a raw file")
