/** Programs for `checkPackages.ts`, by file name. Only `api.ts` and `cloud.ts`, the cloud's own, import Effect. */
export const withoutEffect = {
  "api.ts": `
import { Collection, Mutation, Query, User } from "distri"
import { Schema } from "effect"

export class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
export class Blank extends Schema.TaggedError<Blank>()("Blank", {}) {}
export class Notes extends Collection.make("notes", {
  open: true,
  document: Schema.Struct({ _id: Schema.String, text: Schema.String })
}) {}
export class Write extends Mutation.make("Write", { user: Me, payload: Schema.String, error: Blank }) {}
export class Count extends Query.make("Count", { success: Schema.Int }) {}
`,

  "script.ts": `
import { connect } from "distri/promises"
import assert from "node:assert/strict"
import { Blank, Count, Me, Notes, Write } from "./api.ts"

await using cloud = await connect({ operator: true })
const ada = cloud.as(Me, { id: "ada" })
await assert.rejects(ada.call(Write, ""), Blank)
for await (const { value } of cloud.live(Count))
  if (value === 0) await ada.call(Write, "from a script")
  else break
const found = await cloud.collection(Notes).get("ada")
console.log(found?.document.text.trim())
// @ts-expect-error a note is a string
export const wrong = () => ada.call(Write, 1)
`,

  "hono.ts": `
import { serve } from "@hono/node-server"
import { connect } from "distri/promises"
import { Hono } from "hono"
import assert from "node:assert/strict"
import { Blank, Count, Me, Write } from "./api.ts"

const cloud = await connect()
const app = new Hono()
  .post("/:id", async (c) => {
    await cloud.as(Me, c.req.param()).call(Write, await c.req.text(), { signal: c.req.raw.signal })
    return c.json(await cloud.call(Count))
  })
  .onError((error, c) => c.text(error.message, error instanceof Blank ? 422 : 500))

const server = serve({ fetch: app.fetch, hostname: "127.0.0.1", port: 0 }, async ({ port }) => {
  const post = (body: string) => fetch("http://127.0.0.1:" + port + "/bob", { method: "POST", body })
  assert.equal((await post("")).status, 422)
  console.log(await (await post("from Hono")).json(), "notes")
  server.close(cloud.close)
})
`,

  "page.ts": `
import { DistriProvider, useLive } from "distri/react"
import { createElement } from "react"
import { renderToString } from "react-dom/server"
import { Count } from "./api.ts"

const Page = () => useLive(Count).value?.toFixed() ?? "a page"
console.log(renderToString(createElement(DistriProvider, {}, createElement(Page))))
`,

  /** Starts a node, and runs the others. Each has to exit by itself. */
  "cloud.ts": `
import { CloudNode, db } from "distri"
import { DistriNode } from "distri/node"
import { Effect, Layer } from "effect"
import { RpcGroup } from "effect/rpc"
import { execFile } from "node:child_process"
import { promisify } from "node:util"
import { Blank, Count, Me, Notes, Write } from "./api.ts"

const write = Write.toLayer(function* (text) {
  if (text === "") return yield* new Blank()
  yield* db(Notes).add({ _id: (yield* Me).id, text })
})
const options = { listen: "127.0.0.1:0", data: ":memory:", collections: [Notes] }
const Node = CloudNode.layer(RpcGroup.make(Write, Count), options).pipe(
  Layer.provide([write, Count.toLayer(() => db(Notes).count()), DistriNode.layer])
)
const runAll = async (DISTRI_NODES: string) => {
  const options = { env: { ...process.env, DISTRI_NODES }, timeout: 60_000 }
  const printed = []
  for (const file of ["script.ts", "hono.ts", "page.ts"])
    printed.push((await promisify(execFile)(process.execPath, [file], options)).stdout.trim())
  console.log(printed.join(", "))
}
await CloudNode.use(({ address }) => Effect.promise(() => runAll(address))).pipe(
  Effect.provide(Node),
  Effect.runPromise
)
`
}

/** What `cloud.ts` prints. */
export const printedWithoutEffect = "from a script, 2 notes, a page"
