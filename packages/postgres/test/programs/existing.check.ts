/** Runs tests of the other packages in real time, with the option `engine` added to each of their nodes. */
import { CloudNode } from "@distri/core"
import { assert, describe, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import { BatchTimeFactor } from "../../../core/src/functions/internal/batchTime.ts"
import { runner } from "../../../harness/simulated.ts"
import { startCloud } from "../../../harness/peer/cloud.ts"
import { PostgresEngine } from "../../src/index.ts"
import * as Server from "../../src/internal/server.ts"
import { withSharedServer } from "../../../harness/postgres/sharedServer.ts"
import { alone, batched, files, skipped } from "./selection.ts"

const Cloud = Context.Reference("test/Cloud", {
  defaultValue: (): { readonly url: string; readonly schema: string } | undefined => undefined
})

const { layer } = CloudNode
const onPostgres: typeof layer = (group, options) =>
  Layer.unwrap(
    Effect.map(Cloud, (cloud) => {
      if (cloud === undefined) return layer(group, options)
      nodes += 1
      const { data: _data, log: _log, ...rest } = options
      const schema = `${cloud.schema}_${options.cluster ?? ""}`
      const engine = Layer.orDie(PostgresEngine.layer({ url: cloud.url, schema }))
      return layer(group, { ...rest, engine })
    })
  )
Object.assign(CloudNode, { layer: onPostgres })

const test = withSharedServer()
let [tests, nodes] = [0, 0]
const unused = new Set([...alone, ...batched, ...Object.values(skipped).flat()])

const run = (name: string, body: Parameters<typeof runner.register>[1]) =>
  test(name, function* ({ sql, url }) {
    const cloud = { url, schema: `test_${++tests}` }
    // As after a restart of the server in many years, so that no code relies on small versions.
    const create = Effect.scoped(Server.open({ url, schema: `${cloud.schema}_` }, "distri"))
    yield* Effect.provide(create, Logger.layer([]))
    yield* sql(`update ${cloud.schema}_.eras set version = ${2 ** 46}`)
    yield* Effect.scoped(body()).pipe(
      Effect.provideService(Cloud, cloud),
      Effect.provide(Logger.layer([]))
    )
  })

const later: Array<Parameters<typeof run>> = []

runner.isRealTime = true
runner.register = (name, body) => {
  const isIn = (parts: ReadonlyArray<string>) =>
    parts.filter((part) => name.includes(part)).map((part) => unused.delete(part)).length > 0
  const [reason] = Object.keys(skipped).filter((each) => isIn(skipped[each]!))
  if (reason !== undefined) return
  const adapted = isIn(batched) ? () => Effect.provideService(body(), BatchTimeFactor, 10) : body
  if (isIn(alone)) later.push([name, adapted])
  else run(name, adapted)
}

const sharing = Effect.fnUntraced(function* () {
  const { join } = yield* startCloud()
  const [ana, ben] = [yield* join("ana"), yield* join("ben")]
  yield* ana.publishInfo([{ name: "note", bytes: Uint8Array.of(7) }])
  yield* ana.grantResource(ben.id, "note", 1)
  assert.deepEqual([...(yield* ben.accessResource(ana.id, "note")).bytes], [7])
  assert.isFalse(yield* Effect.isSuccess(ben.accessResource(ana.id, "note")))
})

// The tests spend most of their time waiting.
describe.concurrent("on PostgreSQL", async () => {
  for (const file of files) await import(`../../../${file}.test.ts`)
  run("a peer views what another has granted, as often as granted", sharing)
})

describe("on PostgreSQL, one at a time", () => {
  for (const each of later) run(...each)
  it("the selection names no test that is gone, and the nodes have had the engine", () => {
    assert.deepEqual([...unused], [])
    assert.isAbove(nodes, tests)
  })
})
