/** A node with continuous backup, which `6-abandon.ts` and the stored data use. */
import { Client, CloudNode, Collection, StorageStats } from "distri"
import { App } from "distri/app"
import { DistriNode } from "distri/node"
import { Cause, Effect, Exit, Schema } from "effect"
import * as assert from "node:assert/strict"
import * as fs from "node:fs"
import * as path from "node:path"
import { listen, patiently, reaches } from "./support.ts"

class Orders extends Collection.make("orders", {
  document: Schema.Struct({ _id: Schema.String }),
  open: true
}) {}

const cluster = "shop"

const app = App.make({
  name: cluster,
  api: [],
  collections: [Orders],
  handlers: [],
  // Retention deletes nothing, whenever the node runs.
  node: { backup: { cron: "0 3 29 2 *", zone: "UTC", keep: 100, continuous: true } }
})

/** Runs a program on a node that reads its settings from the environment. */
export const onShop = Effect.fnUntraced(function* <A, E, R>(
  folder: string,
  program: Effect.Effect<A, E, R>,
  abandon = ""
) {
  process.env["DISTRI_DATA"] = path.join(folder, "data")
  process.env["DISTRI_STORAGE"] = path.join(folder, "storage")
  process.env["DISTRI_ABANDON"] = abandon
  const { advertise: _, ...settings } = yield* Effect.promise(() => DistriNode.settings())
  return yield* CloudNode.use(({ address }) =>
    Effect.provide(program, Client.layer({ seeds: [address], cluster, operator: true }))
  ).pipe(Effect.provide(app.node({ ...settings, name: "a", listen })))
})

/** Adds an order, waits until the storage has it, and returns the ids of all orders. */
export const order = Effect.fnUntraced(function* (_id: string) {
  const { call, collection } = yield* Client
  yield* collection(Orders).add({ _id }, patiently)
  yield* reaches(call(StorageStats, undefined, patiently), {
    archiveLagMs: 0,
    restorable: { toMs: Number }
  })
  return (yield* collection(Orders).distinct("_id", {}, patiently)).toSorted()
})

/** Writes the orders `kept` and `lost`, and then sets the data folder back to before `lost`. */
export const setBack = Effect.fnUntraced(function* (folder: string) {
  const [data, copy] = [path.join(folder, "data"), path.join(folder, "copy")]
  yield* onShop(folder, order("kept"))
  fs.cpSync(data, copy, { recursive: true })
  yield* onShop(folder, order("lost"))
  fs.rmSync(data, { recursive: true })
  fs.renameSync(copy, data)
})

/** Asserts that the node refuses to serve, and returns the value that it prints for the variable. */
export const refusal = Effect.fnUntraced(function* (folder: string) {
  const exit = yield* Effect.exit(onShop(folder, order("refused")))
  assert.ok(Exit.isFailure(exit), "a node that is behind its backup has accepted a write")
  const value = /DISTRI_ABANDON=([\w-]+)/.exec(Cause.pretty(exit.cause))?.[1]
  return value ?? assert.fail(Cause.pretty(exit.cause))
})
