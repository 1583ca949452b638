/** Runs the tests with the tag `postgres` in real time, with the option `engine` added to each of their nodes. */
import { CloudNode } from "@distri/core"
import { assert } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import { LeaseMs } from "../../../harness/lease.ts"
import { rerun } from "../../../harness/rerun.ts"
import type { runner } from "../../../harness/simulated.ts"
import { startCloud } from "../../../harness/peer/cloud.ts"
import { PostgresEngine } from "../../src/index.ts"
import * as Server from "../../src/server/server.ts"
import { withSharedServer } from "../../../harness/postgres/sharedServer.ts"

const Cloud = Context.Reference("test/Cloud", {
  defaultValue: (): { readonly url: string; readonly schema: string; nodes: number } | undefined =>
    undefined
})

const { layer } = CloudNode
const onPostgres: typeof layer = (group, options) =>
  Layer.unwrap(
    Effect.map(Cloud, (cloud) => {
      if (cloud === undefined) return layer(group, options)
      cloud.nodes += 1
      const { data: _data, log: _log, ...rest } = options
      const schema = `${cloud.schema}_${options.cluster ?? ""}`
      const engine = Layer.orDie(PostgresEngine.layer({ url: cloud.url, schema }))
      return layer(group, { ...rest, engine })
    })
  )
Object.assign(CloudNode, { layer: onPostgres })

const test = withSharedServer()
let tests = 0

const run = (name: string, body: Parameters<typeof runner.register>[1]) =>
  test(name, function* ({ sql, url }) {
    const cloud = { url, schema: `test_${++tests}`, nodes: 0 }
    // As after a restart of the server in many years, so that no code relies on small versions.
    const create = Effect.scoped(Server.open({ url, schema: `${cloud.schema}_` }, "distri"))
    yield* Effect.provide(create, Logger.layer([]))
    yield* sql(`update ${cloud.schema}_.eras set version = ${2 ** 46}`)
    yield* Effect.scoped(body()).pipe(
      Effect.provideService(Cloud, cloud),
      Effect.provideService(LeaseMs, 3_600_000),
      Effect.provide(Logger.layer([]))
    )
    assert.isAbove(cloud.nodes, 0, "the test started no node on PostgreSQL")
  })

rerun("postgres", run)

const sharing = Effect.fnUntraced(function* () {
  const { join } = yield* startCloud()
  const [ana, ben] = [yield* join("ana"), yield* join("ben")]
  yield* ana.publishInfo([{ name: "note", bytes: Uint8Array.of(7) }])
  yield* ana.grantResource(ben.id, "note", 1)
  assert.deepEqual([...(yield* ben.accessResource(ana.id, "note")).bytes], [7])
  assert.isFalse(yield* Effect.isSuccess(ben.accessResource(ana.id, "note")))
})

run("a peer views what another has granted, as often as granted", sharing)
