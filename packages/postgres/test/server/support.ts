/** One server for a test file, nodes that record their log, and a proxy that can swallow connections. */
import { Client, CloudNode, type CloudNodeOptions, Collection } from "@distri/core"
import { DistriNode } from "@distri/node"
import { afterAll, it } from "@effect/vitest"
import * as PgConnection from "@effect/sql-pg/PgConnection"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Redacted from "effect/Redacted"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import { once } from "node:events"
import * as Net from "node:net"
import { skipOrFail } from "../../../harness/missingProgram.ts"
import { PostgresEngine, type PostgresOptions } from "../../src/index.ts"
import * as Server from "../../src/server/server.ts"
import * as Postgres from "../../../harness/postgres/Postgres.ts"

export class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String })
}) {}

interface Given {
  readonly postgres: Postgres.Postgres
  /** With a schema for this test alone. */
  readonly url: string
  readonly schema: string
  readonly logged: ReadonlyArray<string>
}

type Body = (given: Given) => Effect.fn.Return<void, unknown, Scope.Scope>

/** Returns the `it` of a file whose tests share a server. It starts with the first test that runs. */
export const withSharedServer = (settings: Postgres.Settings = {}) => {
  const scope = Scope.makeUnsafe()
  const server = Effect.runSync(Effect.cached(Scope.provide(Postgres.start(settings), scope)))
  afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))
  let count = 0
  return (name: string, body: Body, missing?: string) => {
    const lacking = Postgres.installed === undefined ? Postgres.notInstalled : missing
    if (lacking !== undefined) return it(name, (context) => skipOrFail(context, lacking))
    const logged: Array<string> = []
    const logger = Logger.make(({ message }) => void logged.push(String(message)))
    const schema = `s${(count += 1)}`
    it.live(name, () =>
      Effect.flatMap(server, (postgres) =>
        Effect.gen(() =>
          body({ postgres, url: `${postgres.url}?schema=${schema}`, schema, logged })
        )
      ).pipe(Effect.scoped, Effect.provide(Logger.layer([logger])))
    )
  }
}

export const open = (url: string, options?: Partial<PostgresOptions>) =>
  Server.open({ url, ...options }, "distri")

/** Why a node would not start. */
export const refusal = (url: string, options?: Partial<PostgresOptions>) =>
  Effect.map(Effect.flip(Effect.scoped(open(url, options))), ({ message }) => message)

export const startNode = Effect.fnUntraced(function* (
  engine: PostgresOptions,
  options: Partial<CloudNodeOptions> = {}
) {
  const Node = CloudNode.layer(RpcGroup.make(), {
    listen: "127.0.0.1:0",
    drainTimeout: 0,
    collections: [Notes],
    ...options,
    engine: PostgresEngine.layer(engine)
  })
  const context = yield* Layer.build(Layer.provide(Node, DistriNode.layer))
  const node = Context.get(context, CloudNode)
  const Caller = Layer.provide(Client.layer({ seeds: [node.address] }), DistriNode.layer)
  const client = Context.get(yield* Layer.build(Caller), Client)
  return { ...node, client, notes: client.collection(Notes), context }
})

export const until = <E, R>(condition: Effect.Effect<boolean, E, R>) =>
  Effect.repeat(condition, {
    until: (holds) => holds,
    schedule: Schedule.spaced(20)
  })

export const untilLogged = (logged: ReadonlyArray<string>, pattern: RegExp) =>
  until(Effect.sync(() => logged.some((line) => pattern.test(line))))

/** Changes a setting until the scope closes, and waits until new sessions have it. */
export const reloadWith = ({ sql }: Postgres.Postgres, name: string, value: string) => {
  const isSet = Effect.map(
    sql(`select current_setting('${name}') as value`),
    ([row]) => row!["value"] === value
  )
  const reload = (change: string, done: Effect.Effect<boolean>) =>
    Effect.all([sql(`alter system ${change}`), sql("select pg_reload_conf()"), until(done)])
  return Effect.acquireRelease(reload(`set ${name} = '${value}'`, isSet), () =>
    reload(
      `reset ${name}`,
      Effect.map(isSet, (is) => !is)
    )
  )
}

/** A session of someone else. */
export const connect = (url: string, config?: PgConnection.Config) =>
  PgConnection.make({ url: Redacted.make(url), applicationName: "psql", ...config })

export const socketTo = (address: string) => Net.connect(Number(address.split(":")[1]), "127.0.0.1")

/** Forwards to `target`. `swallow` silences the open connections, and sends new ones to `next`, if any. */
export const startProxy = Effect.fnUntraced(function* (first: string) {
  let target: string | undefined = first
  const sockets = new Set<Net.Socket>()
  const keep = (socket: Net.Socket) => (sockets.add(socket), socket.on("error", () => {}))
  const server = Net.createServer({ allowHalfOpen: true }, (near) => {
    keep(near)
    if (target !== undefined) near.pipe(keep(socketTo(target))).pipe(near)
  })
  yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => (server.close(), sockets.forEach((socket) => socket.destroy())))
  )
  return {
    url: `postgres://distri@127.0.0.1:${(server.address() as Net.AddressInfo).port}/postgres`,
    swallow: (next?: string) => {
      target = next
      for (const socket of sockets) socket.unpipe().pause()
    }
  }
})
