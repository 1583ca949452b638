/** `pnpm check growth`: under steady writes, the tables reach a size and keep it. See `--help`. */
import { Client, CloudNode, Collection, db, Mutation } from "@distri/core"
import { DistriNode } from "@distri/node"
import { Effect, Layer, Schedule, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import assert from "node:assert/strict"
import { parseArgs } from "node:util"
import * as Postgres from "../../../harness/postgres/Postgres.ts"
import { PostgresEngine } from "../../src/index.ts"

const usage = `A node with a history of 10 s, on a PostgreSQL server with its default settings. A client adds, updates,
mutates and deletes documents, whose number stays the same. Prints the KiB of each table and index over time. Fails
if one is larger in the last third of the time than ever before, by more than a tenth and two pages.

  pnpm check growth [--minutes 20] [--rate 20]

--rate is the number of writes a second. They have no idempotency keys of their own, which are kept for 24 hours.`

const print = (line: string) => process.stdout.write(`${line}\n`)

const { values } = parseArgs({
  options: {
    minutes: { type: "string", default: "20" },
    rate: { type: "string", default: "20" },
    help: { type: "boolean" }
  }
})
const [minutes, rate] = [Number(values.minutes), Number(values.rate)]
if (values.help || !(minutes > 0 && rate > 0)) {
  print(usage)
  process.exit(values.help ? 0 : 1)
}

class Orders extends Collection.make("orders", {
  document: Schema.Struct({
    _id: Schema.String,
    n: Schema.Int,
    cents: Schema.Int,
    text: Schema.String
  }),
  indexes: [
    { name: "n", keys: ["n"], unique: true },
    { name: "cents", keys: ["cents"] }
  ]
}) {}

class Double extends Mutation.make("Double", { payload: Schema.String, success: Schema.Int }) {}

const DoubleLive = Double.toLayer(function* (id) {
  const cents = 2 * (yield* Effect.orDie(db(Orders).getOrFail(id))).cents
  yield* Effect.orDie(db(Orders).update(id, { set: { cents } }))
  return cents
})

const size = 500
const samples = 60
const idOf = (n: number) => String(n).padStart(9, "0")
/** Every tenth is so long that the server stores it out of line. */
const order = (n: number) => {
  const text = Array.from({ length: n % 10 === 0 ? 200 : 5 }, () => crypto.randomUUID()).join()
  return { _id: idOf(n), n, cents: (n * 7919) % 1000, text }
}

const write = Effect.gen(function* () {
  const client = yield* Client
  const orders = client.collection(Orders)
  yield* orders.create
  yield* orders.addAll(Array.from({ length: size }, (_, n) => order(n)))
  let oldest = 0
  const round = Effect.suspend(() =>
    Effect.all(
      [
        orders.add(order(oldest + size)),
        orders.update(idOf(oldest + 300), { inc: { cents: 1 } }),
        client.call(Double, idOf(oldest + 100)),
        orders.delete(idOf(oldest++))
      ],
      { concurrency: "unbounded" }
    )
  )
  return yield* Effect.andThen(Effect.repeat(round, Schedule.fixed(4000 / rate)), Effect.never)
})

/** A table counts with the values that it stores out of line. */
const sizesSql = `select relname::text as name, (pg_table_size(oid) / 1024)::int as kib from pg_class
  where relnamespace = 'distri'::regnamespace and relkind in ('r', 'i') order by 1`

const measure = Effect.fnUntraced(function* ({ sql }: Postgres.Postgres) {
  const series = new Map<unknown, ReadonlyArray<number>>()
  for (let n = 0; n < samples; n += 1)
    for (const { kib, name } of yield* Effect.delay(sql(sizesSql), (minutes * 60_000) / samples))
      series.set(name, [...(series.get(name) ?? []), kib as number])
  return [...series]
})

const grows = (kib: ReadonlyArray<number>) =>
  Math.max(...kib) > 1.1 * Math.max(...kib.slice(0, (2 * samples) / 3)) + 16

const program = Effect.gen(function* () {
  const server = yield* Postgres.start()
  const engine = PostgresEngine.layer({ url: server.url, history: "10 seconds" })
  const Cloud = Layer.unwrap(
    CloudNode.useSync(({ address }) => Client.layer({ seeds: [address] }))
  ).pipe(
    Layer.provide(CloudNode.layer(RpcGroup.make(Double), { listen: "127.0.0.1:0", engine })),
    Layer.provide([DoubleLive, DistriNode.layer])
  )
  const series = yield* Effect.provide(Effect.raceFirst(write, measure(server)), Cloud)
  for (const [name, kib] of series) {
    const shown = kib.filter((_, at) => at % 6 === 5).map((each) => `${each}`.padStart(7))
    print(`${name}`.padEnd(26) + shown.join(""))
  }
  const growing = series.filter(([, kib]) => grows(kib)).map(([name]) => name)
  assert.deepEqual(growing, [], "these still grow")
  const [last] = yield* server.sql("select max(version)::int as version from distri.commits")
  print(`passed: nothing grows after ${last!["version"]} writes`)
})

DistriNode.runMain(Effect.scoped(program))
