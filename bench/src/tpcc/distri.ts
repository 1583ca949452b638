/** Distri in `tpcc`: the nodes of a checkout, on either engine. The terminals always use this checkout's client. */
import { Client } from "@distri/core/Client"
import { hasEnded, type Launched, withChannel } from "@distri/harness/launch"
import { freePorts } from "@distri/harness/ports"
import * as DistriNode from "@distri/node/DistriNode"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import { randomBytes } from "node:crypto"
import { join } from "node:path"
import type { Contender } from "../Benchmark.ts"
import * as Programs from "../programs.ts"
import { startDatabase } from "./database.ts"
import * as Api from "./distri/api.ts"
import * as Model from "./distri/model.ts"
import { optionsOf, runSide } from "./side.ts"
import { type Kind, range, type Row, type Table } from "./spec.ts"
import type { Connection, System } from "./System.ts"

const program = [
  // The default heap is too small for several warehouses.
  "--max-old-space-size=8192",
  "--import",
  new URL("../useCheckout.ts", import.meta.url).href,
  join(import.meta.dirname, "distri/node.ts")
]

export const connect: Contender["connect"] = async () => {
  const options = optionsOf(import.meta.url)
  const { cacheBytes, checkout, engine, latencyMs, nodes: count, profileFolder } = options
  // The settings of another cloud, such as its key or its storage, must not reach these nodes or their clients.
  for (const name of Object.keys(process.env))
    if (name.startsWith("DISTRI_")) delete process.env[name]
  const database = engine === "postgres" ? await startDatabase(latencyMs) : undefined
  const folder = Programs.makeTempFolder("tpcc", "disk")
  const addresses = (await freePorts(2 * count)).map((port) => `127.0.0.1:${port}`)
  const [seeds, gateways] = [addresses.slice(0, count), addresses.slice(count)]
  const shared = {
    ...process.env,
    BENCH_CHECKOUT: checkout,
    BENCH_POSTGRES: database?.url,
    BENCH_CACHE_BYTES: cacheBytes?.toString(),
    DISTRI_NODES: seeds.join(),
    DISTRI_SECRET: randomBytes(32).toString("hex"),
    NODE_COMPILE_CACHE: join(folder, "compile-cache")
  }
  const startNode = (name: string, at: number) => {
    const data = database ? undefined : join(folder, `data-${at}`)
    const env = { ...shared, DISTRI_SELF: name, DISTRI_HTTP: gateways[at], DISTRI_DATA: data }
    return Programs.start(process.execPath, program, {
      name,
      env,
      stdio: withChannel,
      // A graceful stop would only log that the other servers stop too.
      stopSignal: "SIGKILL",
      ...Programs.inOneGroup
    })
  }
  let nodes = await Promise.all(seeds.map(startNode))

  const profile: System["profile"] = async (name) => {
    const pathOf = (at: number) => join(profileFolder!, `${name}-node-${at + 1}.cpuprofile`)
    await Promise.all(nodes.map(({ ask }) => ask({})))
    return () => Promise.all(nodes.map(({ ask }, at) => ask({ path: pathOf(at) })))
  }
  const system: System = {
    restart: async () => {
      await database?.restart()
      nodes = await Promise.all(seeds.map(startNode))
    },
    connect: async () => {
      await Promise.all(nodes.map((node, at) => awaitReady(node, gateways[at]!)))
      return open(seeds)
    },
    ...(profileFolder !== undefined && { profile })
  }
  return runSide(system, options)
}

const awaitReady = ({ child, ended }: Launched, gateway: string) =>
  Programs.pollUntil(`the node at ${gateway}`, async () => {
    if (hasEnded(child)) throw new Error(`a node has exited with ${await ended}`)
    const reply = await fetch(`http://${gateway}/health/ready`).catch(() => undefined)
    await reply?.text()
    return reply?.ok
  })

export const services: Record<Kind, any> = Api
const { ids } = Model

/** The collection of each table, and the `_id` of a row. The history has generated ids. */
export const collections: Record<Table, readonly [collection: any, idOf?: (row: Row) => string]> = {
  item: [Model.Items, (row) => ids.item(row.i_id)],
  warehouse: [Model.Warehouses, (row) => ids.warehouse(row.w_id)],
  district: [Model.Districts, (row) => ids.district(row.w_id, row.d_id)],
  stock: [Model.Stock, (row) => ids.stock(row.w_id, row.i_id)],
  customer: [Model.Customers, (row) => ids.customer(row.w_id, row.d_id, row.c_id)],
  history: [Model.History],
  orders: [Model.Orders, (row) => ids.order(row.w_id, row.d_id, row.o_id)],
  new_order: [Model.NewOrders, (row) => ids.order(row.w_id, row.d_id, row.o_id)],
  order_line: [Model.OrderLines, (row) => ids.line(row.w_id, row.d_id, row.o_id, row.number)]
}

/** The terminals share an ordinary client. An operator's client loads and scans. */
const open = async (seeds: ReadonlyArray<string>): Promise<Connection> => {
  const runtimeOf = (operator: boolean) =>
    ManagedRuntime.make(Layer.provide(Client.layer({ seeds, operator }), DistriNode.layer))
  const [terminals, operator] = [runtimeOf(false), runtimeOf(true)]
  const client = await terminals.runPromise(Client)
  const asOperator = <A, E>(use: (client: Client["Service"]) => Effect.Effect<A, E>) =>
    operator.runPromise(Client.use(use))
  return {
    load: (chunks) => {
      const loader = async () => {
        for (const [table, rows] of chunks) {
          const [collection, idOf] = collections[table]
          const documents = idOf ? rows.map((row) => ({ _id: idOf(row), ...row })) : rows
          await asOperator((own) =>
            own.collection<any>(collection).addAll(documents, { timeout: "2 minutes" })
          )
        }
      }
      return Promise.all(range(4).map(loader))
    },
    call: (kind, input, idempotencyKey) =>
      Effect.runPromise(
        client.call(services[kind], input, idempotencyKey === undefined ? {} : { idempotencyKey })
      ),
    scan: async function* (collection, include) {
      let cursor: string | undefined
      do {
        const query = { collection, projection: { include } }
        const page = await asOperator(({ documents }) =>
          documents.read(query, { limit: 1000, cursor, timeout: "1 minute" })
        )
        yield page.found.map(({ document }) => document)
        cursor = page.next
      } while (cursor !== undefined)
    },
    close: () => Promise.all([terminals.dispose(), operator.dispose()])
  }
}
