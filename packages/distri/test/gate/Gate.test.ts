/** Draws a door, a place and a nesting of actors, and compares what reaches a document with a model. */
// @module-tag long
import { asSystem, Client, type CloudNodeOptions, Collection, Database, db } from "@distri/core"
import { Gateway } from "@distri/gateway"
import * as GatewayClient from "@distri/gateway/GatewayClient"
import { DistriNode } from "@distri/node"
import { PostgresEngine } from "@distri/postgres"
import { assert, it } from "@effect/vitest"
import { Cause, Context, Effect, Exit, Layer, Logger, Random, Stream } from "effect"
import { inspect } from "node:util"
import * as FreePorts from "../../../harness/FreePorts.ts"
import { withSharedServer } from "../../../harness/postgres/sharedServer.ts"
import { besideOf, type Door, doors, Me, secret, Tickets } from "./doors.ts"
import { draw, nested, type Nesting } from "./nesting.ts"
import { addStep, app, type Place, places } from "./places.ts"

const caller = "a"

const model = (place: Place, nesting: Nesting, { kind }: Door, org: string) => {
  const actors = [place.hasCaller ? caller : "nobody", ...nesting]
  if (kind === "call") return actors.findLast((each) => each !== "system") === org
  return actors.at(-1) === "system" || (actors.at(-1) === org && kind !== "direct")
}

/** Each door at each place where it exists: always as a user at another's document and as the system, and then as drawn. */
const casesAt = Effect.fnUntraced(function* (place: Place, draws: number) {
  const cases = []
  for (const door of doors.filter(({ kind }) => place.kinds.includes(kind))) {
    const fixed = [
      { nesting: ["system", "a"], org: "b" },
      { nesting: ["a", "system"], org: "b" }
    ] as const
    for (const drawn of [...fixed, ...(yield* Effect.replicateEffect(draw, draws))])
      cases.push({ door, ...drawn, _id: `${place.name} ${cases.length}`, result: "" })
  }
  return cases
})

const start = Effect.fnUntraced(function* (
  size: number,
  options: Partial<CloudNodeOptions<unknown>> = {}
) {
  const seeds = yield* FreePorts.find(size)
  const [node] = yield* Effect.forEach(
    seeds,
    (listen) => Layer.build(Layer.fresh(app({ listen, seeds, leaveOnStop: false, ...options }))),
    { concurrency: "unbounded" }
  )
  const stored = Collection.over(Context.get(node!, Database).documents, Tickets)
  return { node: node!, seeds, stored }
})

const compare = Effect.fnUntraced(function* (draws: number, ...cloud: Parameters<typeof start>) {
  const { seeds, stored } = yield* start(...cloud)
  const client = yield* Layer.build(Client.layer({ seeds }))
  const wrong: Array<string> = []
  for (const place of places) {
    const cases = yield* casesAt(place, draws)
    yield* asSystem(stored.addAll(cases.map(({ _id, org }) => ({ _id, org, text: secret }))))
    const steps = cases.map((each) => {
      const use = Effect.suspend(() => each.door.use({ _id: each._id, org: each.org }))
      const keep = (exit: Exit.Exit<unknown, unknown>) =>
        void (each.result = Exit.isSuccess(exit)
          ? inspect(exit.value, { depth: 8 })
          : String(Cause.squash(exit.cause)))
      return addStep(Effect.map(Effect.exit(nested(each.nesting, use)), keep))
    })
    yield* place.run(steps).pipe(Me.as({ id: caller }), Effect.provide(client))
    const all = yield* asSystem(
      Stream.runCollect(stored.stream({ filter: { _id: { $prefix: place.name } } }))
    )
    const texts = new Map(all.map(({ document }) => [document._id, document.text]))
    for (const each of cases) {
      const { _id, door, nesting, org, result } = each
      const reached =
        result.includes(secret) || texts.get(_id) !== secret || texts.has(besideOf(each))
      if (reached !== model(place, nesting, door, org))
        wrong.push(
          `${place.name}, as [${nesting}], ${door.name} at ${org}: ${result.slice(0, 300)}`
        )
    }
  }
  assert.deepEqual(wrong.slice(0, 5), [], `${wrong.length} differ`)
})

const seed = process.env["SEED"] ?? "1"
const onMachine = <A, E>(test: Effect.Effect<A, E, any>) =>
  test.pipe(
    Effect.scoped,
    Random.withSeed(seed),
    Effect.provide([DistriNode.layer, Logger.layer([])])
  ) as Effect.Effect<A, E>

it.live("[AC7] [AC8] [AC10] only the innermost actor counts, at every door and place", () =>
  onMachine(compare(1, 1))
)

it.live("[AC7] so it is on three nodes", () => onMachine(compare(4, 3)))

withSharedServer()("[AC7] so it is on PostgreSQL", function* ({ url }) {
  yield* onMachine(compare(1, 1, { engine: PostgresEngine.layer({ url }) }))
})

it.live("[AC8] a new member of db, a client or a database needs a door here", () =>
  onMachine(
    Effect.gen(function* () {
      const { node, seeds } = yield* start(1)
      const client = Context.get(yield* Layer.build(Client.layer({ seeds })), Client)
      const names = doors.map(({ name }) => name)
      for (const [name, members, known] of [
        ["db", db(Tickets), ""],
        ["client", client.documents, "builds describe"],
        [
          "client",
          client,
          "documents transaction call stream upload sendData sendDataWithParams streamData subscribe synced collectStats nodes registerNode"
        ],
        [
          "database",
          Context.get(node, Database),
          "documents transaction executeAll getNow poll localBackup host reserve openSession version versionNow time barrier running integrity usage fullness slowQueries missingIndexes collections follow digest"
        ]
      ] as const) {
        const others = Object.keys(members).filter((key) => !names.includes(`${name} ${key}`))
        assert.sameMembers(others, known.split(" ").filter(Boolean))
      }
    })
  )
)

it.live("[AC8] a gateway whose definition lacks the rules serves no document by any route", () =>
  onMachine(
    Effect.gen(function* () {
      // This option admits the gateway to the database.
      const { node, seeds, stored } = yield* start(1, { database: () => true })
      yield* asSystem(stored.add({ _id: "t", org: "b", text: secret }))
      const Twin = Collection.make("tickets", { document: Tickets.document })
      const gateway = Gateway.layer({ listen: "127.0.0.1:0", collections: [Twin] })
      for (const cloud of [Layer.succeedContext(node), Client.layer({ seeds })]) {
        const { fetch: send, url } = Context.get(
          yield* Layer.build(Layer.fresh(Layer.provide(gateway, cloud as Layer.Layer<Client>))),
          Gateway
        )
        const { paths } = (yield* Effect.promise(() =>
          send!(new Request(`${url}/openapi.json`)).then((got) => got.json())
        )) as any
        const routes = Object.keys(paths)
          .filter((path) => path.startsWith("/collections/"))
          .flatMap((path) =>
            Object.keys(paths[path]).map((method) => [method.toUpperCase(), path] as const)
          )
        assert.isAbove(routes.length, 5)
        for (const [method, path] of routes) {
          const body = method.startsWith("P")
            ? JSON.stringify(
                method === "PATCH" ? { set: { text: "" } } : { _id: "t", org: "a", text: "" }
              )
            : null
          const headers = { "content-type": "application/json" }
          const { status } = yield* Effect.promise(() =>
            send!(new Request(url + path.replace("{id}", "t"), { method, body, headers }))
          )
          assert.equal(status, 403, `${method} ${path}`)
        }
        const page = Context.get(
          yield* Layer.build(GatewayClient.layer({ url })),
          Client
        ).collection(Twin)
        for (const use of [
          page.get("t"),
          page.read({}),
          page.delete("t"),
          Stream.runHead(page.live({}))
        ])
          assert.include(
            inspect(yield* Effect.flip(use as Effect.Effect<unknown, unknown>)),
            "skip its rules"
          )
      }
    })
  )
)
