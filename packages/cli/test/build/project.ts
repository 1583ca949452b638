/** A program that does what bundlers are known to break, and prints what it sees. */
export const files = {
  "package.json": '{ "type": "module", "imports": { "#model": "./src/model.ts" } }',
  "src/notes.txt": "a file beside a module",
  "src/settings.json": '{ "port": 1 }',

  "node_modules/common/index.js": `
    Object.defineProperty(exports, "__esModule", { value: true })
    exports.default = "inner"
    exports.asset = require("fs").readFileSync(__dirname + "/asset.txt", "utf8")
    exports.dialect = require("./" + ["dia", "lect"].join(""))
    exports.Option = require("effect/Option")
    try { require("not-installed") } catch { exports.isOptionalMissing = true }`,
  "node_modules/common/asset.txt": "an asset",
  "node_modules/common/dialect.js": 'module.exports = "computed"',
  "node_modules/modern/package.json": '{ "type": "module", "main": "index.js" }',
  "node_modules/modern/index.js": `
    export { Cache as default } from "effect"
    export const load = (name) => import(name)`,

  "src/model.ts": `
    import { Collection, Mutation, Query, Service } from "distri"
    import { Schema, Struct } from "effect"
    import type { Missing } from "only-types"
    const { String: Text } = Schema
    const rename = ({ title }: { title: string }) => ({ text: title /* kept */ })
    export const converters = [rename, Struct.omit(["draft"])]
    export class Notes extends Collection.make("notes", {
      document: Schema.Struct({ _id: Text, text: Text }),
      upgrades: [Collection.upgrade(Schema.Struct({ _id: Text, title: Text }), rename)],
      open: true
    }) {}
    export class Now extends Query.make("Now", { success: Schema.Number }) {}
    export class Forget extends Mutation.make("Forget", {}) {}
    export class Heavy extends Service.make("Heavy", { success: Schema.Array(Text) }) {}`,
  "src/heavy.ts": `
    import { Threads } from "distri/node"
    import { Effect } from "effect"
    import sharp from "sharp"
    import { Heavy } from "#model"
    const handler = Heavy.toLayer(() => Effect.gen(function* () {
      const image = sharp({ create: { width: 1, height: 1, channels: 3, background: "red" } })
      const { info } = yield* Effect.promise(() => image.png().toBuffer({ resolveWithObject: true }))
      return [info.format, import.meta.resolve("effect")]
    }))
    export const heavy = Threads.layer(import.meta.url, [Heavy], handler, { threads: 1 })`,
  "src/worker.ts": `
    import { Order } from "effect"
    import { parentPort } from "node:worker_threads"
    parentPort!.postMessage(Order.Number(1, 2))`,
  "src/late.ts": `
    import * as Model from "#model"
    export const late = [await Promise.resolve(Object.keys(Model)), import.meta.main]`,
  "src/plugin.ts": `export { Trie } from "effect"`,

  "main.ts": `
    import common from "common"
    import { Client, CloudNode, db } from "distri"
    import { DistriNode } from "distri/node"
    import { Cache, Effect, Layer, Logger, Option, Schema } from "effect"
    import { RpcGroup } from "effect/rpc"
    import ModernCache, { load } from "modern"
    import { once } from "node:events"
    import { readFileSync } from "node:fs"
    import { Worker } from "node:worker_threads"
    import { heavy } from "./src/heavy.ts"
    import { converters, Forget, Heavy, Notes, Now } from "./src/model.ts"
    import settings from "./src/settings.json" with { type: "json" }

    const handlers = [
      heavy,
      Now.toLayer(function* () { return Date.now() }),
      Forget.toLayer(function* () {
        db(Notes).add({ text: "lost" })
      })
    ]
    const options = { listen: "127.0.0.1:0", collections: [Notes] }
    const failures = new Set<string>()
    const logger = Logger.make(({ cause, message }) => {
      const text = [message, cause.reasons.map((reason) => reason.defect)].join(" ")
      for (const [found] of text.matchAll(/calls \\S+ (without yield. )?at \\S+:\\d+/g)) failures.add(found)
    })
    const [format, effectOfThread] = await Effect.gen(function* () {
      const seeds = [(yield* CloudNode).address]
      return yield* Effect.gen(function* () {
        const { call } = yield* Client
        yield* Effect.all([Effect.exit(call(Now, undefined)), Effect.exit(call(Forget, undefined))])
        return yield* call(Heavy, undefined, { timeout: "3 minutes" })
      }).pipe(Effect.provide(Client.layer({ seeds })))
    }).pipe(
      Effect.provide(Layer.provide(CloudNode.layer(RpcGroup.make(Now, Forget, Heavy), options), handlers)),
      Effect.provide(DistriNode.layer),
      Effect.provide(Logger.layer([logger])),
      Effect.runPromise
    )

    const frames = Option.map(Option.some(1), () => new Error().stack!.match(/file:.*(?=:)/g)!.slice(0, 2))
    const seen = {
      meta: [import.meta.url, import.meta.dirname, import.meta.main, process.argv.slice(1)],
      files: [readFileSync(new URL("src/notes.txt", import.meta.url), "utf8"), settings],
      common: [common.default, common.asset, common.dialect, common.isOptionalMissing],
      isOneCopy: [common.Option.some === Option.some, ModernCache.make === Cache.make],
      texts: converters.map(String),
      names: [Schema.String.ast.constructor.name, Schema.Struct({}).ast.constructor.name, Client.name],
      late: (await import("./src/late.ts")).late,
      plugin: Object.keys((await load(new URL("src/plugin.ts", import.meta.url).href)).Trie),
      worker: await once(new Worker(new URL("src/worker.ts", import.meta.url)), "message"),
      failures: [...failures],
      format,
      frames
    }
    console.log(JSON.stringify({ seen, effects: [import.meta.resolve("effect"), effectOfThread] }))`
}
