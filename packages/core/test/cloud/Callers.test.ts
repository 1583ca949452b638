/** Access control for services, with and without a cloud key. */
import { assert, describe } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Option from "effect/Option"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Collection from "@distri/database/collection/Collection"
import * as ClientConnection from "@distri/rpc/wire/ClientConnection"
import { Refuse } from "@distri/features/admin/services/AccessServices"
import { type Identity, PeerIdentity } from "@distri/rpc/request/Access"
import { StatsService } from "@distri/features/monitoring/StatsService"
import * as Service from "@distri/rpc/service/Service"
import * as MemoryTransport from "@distri/rpc/transport/MemoryTransport"
import type { Proof } from "@distri/rpc/transport/Proof"
import { Client } from "../../src/Client.ts"
import { CloudNode } from "../../src/CloudNode.ts"
import type { CloudNodeOptions } from "../../src/cloud/options/CloudNodeOptions.ts"
import { simulated } from "../../../harness/simulated.ts"
import {
  ask,
  asked,
  clientAs,
  cloudKey,
  connect,
  keyOf,
  type Kind,
  local,
  nothing,
  other,
  type Question,
  read
} from "../../../harness/callers.ts"
import { address, Base } from "../../../harness/cloud.ts"
import { onPostgres } from "../../../harness/tags.ts"
import { reportOf } from "./support.ts"

const forShop = (caller: Identity) =>
  caller._tag === "Client" && caller.name === "shop" ? true : "for the shop"

class Open extends Service.make("Open", { callers: "anyone" }) {}
class Usual extends Service.make("Usual", {}) {}
class Ruled extends Service.make("Ruled", { callers: forShop }) {}
class ForNodes extends Service.make("ForNodes", { callers: "nodes" }) {}
class ForCloud extends Service.make("ForCloud", {
  callers: ({ _tag }) => (_tag === "Cloud" ? true : "for the cloud")
}) {}
class Throws extends Service.make("Throws", {
  callers: () => {
    throw new Error("a secret")
  }
}) {}
/** A mistake that only untyped JavaScript can make. */
class Promises extends Service.make("Promises", {
  callers: (async () => undefined) as never
}) {}
class Silent extends Service.make("Silent", { callers: (() => {}) as never }) {}
class WhoAmI extends Service.make("WhoAmI", { success: Schema.String, callers: "anyone" }) {}

class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String })
}) {}

const services = RpcGroup.make(
  Open,
  Usual,
  Ruled,
  ForNodes,
  ForCloud,
  Throws,
  Promises,
  Silent,
  WhoAmI
)
const done = () => Effect.void
const Handlers = Layer.mergeAll(
  Open.toLayer(done),
  // Takes time, so that it has a mean.
  Usual.toLayer(() => Effect.delay(done(), "1 millis")),
  Ruled.toLayer(done),
  ForNodes.toLayer(done),
  ForCloud.toLayer(done),
  Throws.toLayer(done),
  Promises.toLayer(done),
  Silent.toLayer(done),
  WhoAmI.toLayer(() => Effect.map(PeerIdentity, (identity) => JSON.stringify(identity)))
)

/** A node that has the key of the cloud. */
const start = (options: Partial<CloudNodeOptions> = {}) =>
  Effect.map(
    Layer.build(
      CloudNode.layer(services, { listen: address(7401), ...options }).pipe(
        Layer.provide(Handlers),
        Layer.provide(MemoryTransport.layerAs(cloudKey))
      )
    ),
    Context.get(CloudNode)
  )

const kinds = {
  node: { proof: cloudKey, node: other },
  "holder of the cloud key": { proof: cloudKey },
  "client shop": { proof: keyOf("shop") },
  "client cloud": { proof: keyOf("cloud") },
  "no certificate": { proof: nothing },
  "client that says it is a node": { proof: keyOf("shop"), node: other },
  "no certificate, and says it is a node": { proof: nothing, node: other },
  local: { proof: local },
  "local node": { proof: local, node: other },
  "refused client": { proof: keyOf("gone") }
} satisfies Record<string, Kind>

const questions = {
  open: { service: "Open" },
  usual: { service: "Usual" },
  ruled: { service: "Ruled" },
  nodes: { service: "ForNodes" },
  internal: { service: "LogBarrier", data: { cluster: "distri" } },
  database: { service: "GetDocument", params: ["a", "1", "local"] }
} satisfies Record<string, Question>

/** Waits for the given number of reports, and returns them. */
const told = (client: Client["Service"], size: number) =>
  client.nodes.pipe(
    Stream.filter((views) => views.size >= size),
    Stream.runHead,
    Effect.map((views) => Array.from(Option.getOrThrow(views).values(), ({ info }) => info))
  )

const nameIn = (text: string) => (JSON.parse(JSON.parse(text)) as { name?: string }).name ?? ""

/** Whether the node reveals the handler time of `Usual` to this caller: in a reply, and on request. */
const times = Effect.fnUntraced(function* (proof: Proof) {
  const connection = yield* connect({ proof })
  const { head } = yield* ClientConnection.sendRequest(connection, {
    target: { service: "Usual", mode: "bytes", params: [] },
    body: new Uint8Array(),
    remainingMs: 10_000
  })
  const { meanMs } = yield* connection.probe("Usual")
  return [head.load.meanMs > 0, meanMs > 0]
})

const yes = "answered"
const no = "NotAuthorized"
const away = "HelloRefused"

describe("callers", () => {
  onPostgres(simulated)("[SE1] [SE2] [SE3] each caller gets a typed answer of each service", () =>
    Effect.gen(function* () {
      yield* start()
      yield* (yield* clientAs(cloudKey)).call(Refuse, { name: "client/gone" })
      const answers = yield* Effect.forEach(Object.entries(kinds), ([name, kind]) =>
        Effect.map(
          Effect.forEach(Object.values(questions), (question) => asked(kind, question)),
          (row) => [name, row.join(" ")]
        )
      )
      //                      open usual ruled nodes internal database
      assert.deepStrictEqual(Object.fromEntries(answers), {
        node: [yes, yes, no, yes, yes, yes].join(" "),
        "holder of the cloud key": [yes, yes, no, no, no, yes].join(" "),
        "client shop": [yes, yes, yes, no, no, no].join(" "),
        "client cloud": [yes, yes, no, no, no, no].join(" "),
        "no certificate": [yes, no, no, no, no, no].join(" "),
        "client that says it is a node": [away, away, away, away, away, away].join(" "),
        "no certificate, and says it is a node": [away, away, away, away, away, away].join(" "),
        local: [yes, yes, no, no, no, yes].join(" "),
        "local node": [yes, yes, no, yes, yes, yes].join(" "),
        "refused client": [away, away, away, away, away, away].join(" ")
      })
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated.each([
    ["nodes", no, no, no, yes],
    [undefined, no, yes, no, yes],
    [forShop, no, yes, yes, yes]
  ] as const)(
    "[SE2] [AC8] restricts the database to %s, as configured",
    ([database, ...expected]) =>
      Effect.gen(function* () {
        yield* start({ database })
        const asking = ["no certificate", "holder of the cloud key", "client shop", "node"] as const
        const answers = yield* Effect.forEach(asking, (name) =>
          asked(kinds[name], questions.database)
        )
        assert.deepStrictEqual(answers, [...expected])
      }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated.each([
    [() => true, ["notes"]],
    ["nodes", []]
  ] as const)("[SE2] with the database for %s Stats names %j to clients", ([database, expected]) =>
    Effect.gen(function* () {
      const { stats } = yield* start({ database, collections: [Notes] })
      const names = Effect.map(stats, ({ collections }) => collections.map(({ name }) => name))
      yield* Effect.repeat(Effect.delay(names, "10 millis"), { until: ({ length }) => length > 0 })
      for (const proof of [keyOf("shop"), local]) {
        const { collections } = yield* (yield* clientAs(proof)).call(StatsService, undefined)
        assert.deepStrictEqual(
          collections.map(({ name }) => name),
          [...expected]
        )
      }
      assert.deepStrictEqual(yield* names, ["notes"])
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("[SE2] an access rule that throws or returns an invalid value rejects the call", () =>
    Effect.gen(function* () {
      const lines: Array<string> = []
      const logger = Logger.make(({ message }) => void lines.push(String(message)))
      yield* start().pipe(Effect.provide(Logger.layer([logger])))
      const client = yield* clientAs(keyOf("shop"))
      for (const service of [Throws, Promises, Silent]) {
        const error = yield* Effect.flip(client.call(service, undefined))
        assert.strictEqual(error._tag, "NotAuthorized")
        assert.notInclude(error.message, "secret")
        assert.include(lines.join("\n"), `the callers function of ${service._tag} failed`)
      }
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("[AC14] a client's name counts only without a key", () =>
    Effect.gen(function* () {
      yield* start()
      for (const [proof, expected] of [
        [local, yes],
        [keyOf("web"), no],
        [nothing, no]
      ] as const) {
        const layer = Client.layer({ seeds: [address(7401)], name: "shop" })
        const answer = yield* Client.use(({ call }) => call(Ruled, undefined)).pipe(
          Effect.match({ onSuccess: () => yes, onFailure: ({ _tag }) => _tag }),
          Effect.provide(Layer.provide(layer, MemoryTransport.layerAs(proof)))
        )
        assert.strictEqual(answer, expected)
      }
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("[SE2] hides a service's timings from callers that may not call it", () =>
    Effect.gen(function* () {
      yield* start()
      assert.deepStrictEqual(yield* times(keyOf("shop")), [true, true])
      assert.deepStrictEqual(yield* times(nothing), [false, false])
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("[SE5] of 60 connections at once each has its own identity", () =>
    Effect.gen(function* () {
      yield* start()
      const names = Array.from({ length: 60 }, (_, at) => (at % 3 === 0 ? "" : `c${at}`))
      const connections = yield* Effect.forEach(
        names,
        (name) => connect(name === "" ? { proof: nothing } : { proof: keyOf(name) }),
        { concurrency: "unbounded" }
      )
      const heard = yield* Effect.forEach(
        [...connections, ...connections.toReversed(), ...connections],
        (connection) => read(connection, { service: "WhoAmI" }),
        { concurrency: "unbounded" }
      )
      assert.deepStrictEqual(heard.map(nameIn), [...names, ...names.toReversed(), ...names])
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("[SE3] disconnects a caller that is not a node and sends a node-only frame", () =>
    Effect.gen(function* () {
      yield* start()
      const info = reportOf("other")
      const frames = (to: ClientConnection.ClientConnection) => [
        to.sendRaft(new Uint8Array([1])),
        to.sendReport(info),
        to.sendHeartbeat
      ]
      for (const name of [
        "holder of the cloud key",
        "client shop",
        "no certificate",
        "local"
      ] as const)
        for (const at of [0, 1, 2]) {
          const connection = yield* connect(kinds[name])
          yield* frames(connection)[at]!
          yield* connection.closed
        }
      const node = yield* connect(kinds.node)
      yield* node.sendHeartbeat
      assert.strictEqual(yield* ask(node, questions.usual), yes)
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated(
    "[SE2] an unauthenticated caller sees one node, and only the services it may call",
    () =>
      Effect.gen(function* () {
        const nodes = yield* Effect.forEach(
          [7401, 7402],
          (port) => start({ listen: address(port), seeds: [address(7401), address(7402)] }),
          { concurrency: 2 }
        )
        const client = yield* clientAs(keyOf("shop"))
        assert.lengthOf(yield* told(client, 2), 2)
        const stranger = yield* clientAs(nothing)
        // The initial reports reach a new client before any reply.
        yield* stranger.call(Open, undefined)
        const [info, ...others] = yield* told(stranger, 1)
        assert.deepStrictEqual(others, [])
        assert.deepStrictEqual(
          info!.services.map(({ name }) => name),
          ["Open", "WhoAmI"]
        )
        assert.isUndefined(info!.collections)

        // Asked once, and not at one node after the other.
        for (const [caller, service] of [
          [yield* clientAs(nothing, [7401, 7402]), Usual],
          [client, ForCloud]
        ] as const)
          assert.strictEqual((yield* Effect.flip(caller.call(service, undefined)))._tag, no)
        const refused = yield* Effect.forEach(nodes, ({ stats }) =>
          Effect.map(stats, ({ refused }) => refused.NotAuthorized ?? 0)
        )
        assert.strictEqual(refused[0]! + refused[1]!, 2)
      }).pipe(Effect.scoped, Effect.provide(Base))
  )
})
