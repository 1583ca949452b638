/** Asks the same questions by each way into a cloud, as each kind of caller. */
import { asSystem, Client, CloudNode, type StoredFile } from "@distri/core"
import { Gateway } from "@distri/gateway"
import * as GatewayTransport from "@distri/gateway/GatewayTransport"
import { DistriNode, FolderStorage, KeyFile, NodePeer } from "@distri/node"
import { TestCloud } from "@distri/simulation"
import { assert, it } from "@effect/vitest"
import { Cause, Context, Deferred, Effect, identity, Layer, Logger, Queue, Stream } from "effect"
import { newFolder } from "../../../harness/newFolder.ts"
import { cloudKeyOf, newSecret, startCloud } from "../../../harness/peer/cloud.ts"
import * as Program from "./program.ts"

const { ByCallers, ByGuard, ByRule, Me, Notes, ReadFile } = Program

/**
 * Ada owns the only note, and its file. The columns: the notes that a rule shows; a guard for Ada; a `callers` function
 * for the key "shop"; Ada's file, by its metadata; the collection, without a service.
 */
// prettier-ignore
const expected = {
  "TCP, the cloud key":            ["denied",  "denied", "denied", "denied", "denied"],
  "TCP, the cloud key, as Ada":    ["note",    "yes",    "denied", "secret", "denied"],
  "TCP, a trusted key":            ["denied",  "denied", "denied", "denied", "denied"],
  "TCP, a trusted key, as Ada":    ["note",    "yes",    "denied", "secret", "denied"],
  "TCP, a trusted key, as Bob":    ["nothing", "denied", "denied", "denied", "denied"],
  "TCP, the shop's key":           ["denied",  "denied", "yes",    "denied", "denied"],
  "TCP, the shop's key, as Ada":   ["denied",  "denied", "yes",    "denied", "denied"],
  "a peer":                        ["denied",  "denied", "denied", "denied", "denied"],
  "a peer, as Ada":                ["denied",  "denied", "denied", "denied", "denied"],
  "HTTP, a guest":                 ["denied",  "denied", "denied", "denied", "denied"],
  "HTTP, Ada":                     ["note",    "yes",    "denied", "secret", "denied"],
  "HTTP, Bob":                     ["nothing", "denied", "denied", "denied", "denied"],
  "WebSocket, a guest":            ["denied",  "denied", "denied", "denied", "denied"],
  "WebSocket, a guest, as Ada":    ["denied",  "denied", "denied", "denied", "denied"],
  "WebSocket, Ada":                ["note",    "yes",    "denied", "secret", "denied"],
  "WebSocket, Bob":                ["nothing", "denied", "denied", "denied", "denied"],
  "WebSocket, Bob, as Ada":        ["nothing", "denied", "denied", "denied", "denied"],
  "a job":                         ["denied",  "denied", "denied", "secret", "denied"],
  "a job, as Ada":                 ["note",    "yes",    "denied", "secret", "note"],
  "a job, as Bob":                 ["nothing", "denied", "denied", "denied", "nothing"],
  "a job, as the system":          ["denied",  "denied", "denied", "secret", "note"],
  "a download, a guest":           ["denied"],
  "a download, Ada":               ["secret"],
  "a download, Bob":               ["nothing"]
}

const listen = "127.0.0.1:0"
const build = <A, E, R>(layer: Layer.Layer<A, E, R>) => Layer.build(Layer.fresh(layer))
const clientOf = <E, R>(layer: Layer.Layer<Client, E, R>) =>
  Effect.map(build(layer), Context.get(Client))

/** With real keys, TLS, and an enrolled peer. */
const startWithKeys = Effect.fnUntraced(function* ({ gateway, node }: typeof Program.composed) {
  const [secret, folder] = [newSecret(), yield* newFolder]
  const storage = FolderStorage.layer(folder)
  const context = yield* build(
    gateway({ listen }).pipe(
      Layer.provideMerge(
        node({ listen, storage, leaveOnStop: false, limits: { eventLoopMaxMs: 60_000 } })
      ),
      Layer.provide(DistriNode.layerKey(secret))
    )
  )
  const seeds = [Context.get(context, CloudNode).address]
  const key = yield* cloudKeyOf(secret)
  const withKey = (text: string) =>
    clientOf(Layer.provide(Client.layer({ seeds }), DistriNode.layerKey(text)))
  const named = (name: string) => Effect.flatMap(KeyFile.makeClient(name, key), withKey)
  // Another node with this key enrols the peer, because an App does not serve `PeerServices`.
  const { enrol, home } = yield* startCloud(undefined, secret)
  yield* enrol("ana")
  return {
    context,
    own: yield* withKey(secret),
    trusted: yield* named("gateway"),
    shop: yield* named("shop"),
    peer: yield* clientOf(NodePeer.layerClient({ ...home("ana"), seeds }))
  }
})

const startTestCloud = Effect.gen(function* () {
  const { app } = Program
  const context = yield* build(Layer.provideMerge(app.gateway({ listen }), TestCloud.layer(app)))
  const named = (name: string) => Effect.provideContext(TestCloud.client(name), context)
  return {
    context,
    own: Context.get(context, Client),
    trusted: yield* named("gateway"),
    shop: yield* named("shop"),
    peer: yield* named("ana")
  }
})

/** Any other failure stays visible in the table. */
const answerOf = <R>(question: Effect.Effect<string, unknown, R>) =>
  Effect.catchCause(question, (cause) => {
    const text = String(Cause.squash(cause))
    return Effect.succeed(/^NotAuthorized|has rules/.test(text) ? "denied" : text)
  })

const askAll = Effect.fnUntraced(function* (cloud: Effect.Success<typeof startTestCloud>) {
  const { context, own, peer, shop, trusted } = cloud
  const [asAda, asBob] = [Me.as({ id: "ada" }), Me.as({ id: "bob" })]
  const bytes = Stream.make(new TextEncoder().encode("secret"))
  const file: StoredFile = yield* asAda(
    own.call(Program.SendFile, { file: { name: "a.txt", type: "text/plain", bytes } })
  )
  yield* asAda(own.call(Program.AddNote, { file }))

  type Actor = (
    question: Effect.Effect<string, unknown, any>
  ) => Effect.Effect<string, unknown, any>
  const ask = (
    client: Client["Service"],
    as: Actor = identity,
    readFile: Effect.Effect<string, unknown, any> = client.call(ReadFile, { file })
  ) =>
    Effect.forEach(
      [
        client.call(ByRule, undefined),
        client.call(ByGuard, undefined),
        client.call(ByCallers, undefined),
        readFile,
        Effect.map(
          client.collection(Notes).read(),
          ({ found }) => found[0]?.document._id ?? "nothing"
        )
      ],
      (question) => answerOf(as(question))
    )

  const { url } = Context.get(context, Gateway)
  const request = async (token: string | undefined, path: string, init?: RequestInit) => {
    const headers = {
      "content-type": "application/json",
      ...(token && { authorization: `Bearer ${token}` })
    }
    // oxlint-disable-next-line eslint/no-restricted-globals -- HTTP is the way in under test
    const response = await fetch(new URL(path, url), { ...init, headers })
    const text = await response.text()
    if (response.ok) return text.replaceAll('"', "")
    if (response.status === 404) return path === "/download" ? "nothing" : "denied"
    return [401, 403].includes(response.status) ? "denied" : `${response.status} ${text}`
  }
  const byHttp = (token?: string) =>
    Effect.promise(() =>
      Promise.all([
        ...["ByRule", "ByGuard", "ByCallers"].map((name) =>
          request(token, `/call/${name}`, { method: "POST" })
        ),
        request(token, "/call/ReadFile", { method: "POST", body: JSON.stringify({ file }) }),
        request(token, "/collections/notes")
      ])
    )
  const download = (token?: string) =>
    Effect.promise(async () => [await request(token, "/download")])
  const bySocket = (token?: string, as?: Actor) =>
    Effect.flatMap(clientOf(GatewayTransport.connect(Client.layer, { url, token })), (client) =>
      ask(client, as)
    )
  const inJob = Effect.fnUntraced(function* (as?: Actor) {
    const answers = yield* Deferred.make<Array<string>>()
    const task = Effect.flatMap(Client, (client) => ask(client, as, Program.contentsOf(file)))
    yield* Queue.offer(
      Context.getUnsafe(context, Program.Tasks),
      Effect.asVoid(Deferred.into(task, answers))
    )
    yield* own.call(Program.RunJob, undefined)
    return yield* Deferred.await(answers)
  })

  return yield* Effect.all({
    "TCP, the cloud key": ask(own),
    "TCP, the cloud key, as Ada": ask(own, asAda),
    "TCP, a trusted key": ask(trusted),
    "TCP, a trusted key, as Ada": ask(trusted, asAda),
    "TCP, a trusted key, as Bob": ask(trusted, asBob),
    "TCP, the shop's key": ask(shop),
    "TCP, the shop's key, as Ada": ask(shop, asAda),
    "a peer": ask(peer),
    "a peer, as Ada": ask(peer, asAda),
    "HTTP, a guest": byHttp(),
    "HTTP, Ada": byHttp("ada"),
    "HTTP, Bob": byHttp("bob"),
    "WebSocket, a guest": bySocket(),
    "WebSocket, a guest, as Ada": bySocket(undefined, asAda),
    "WebSocket, Ada": bySocket("ada"),
    "WebSocket, Bob": bySocket("bob"),
    "WebSocket, Bob, as Ada": bySocket("bob", asAda),
    "a job": inJob(),
    "a job, as Ada": inJob(Me.tryAs({ id: "ada" })),
    "a job, as Bob": inJob(Me.tryAs({ id: "bob" })),
    "a job, as the system": inJob(asSystem),
    "a download, a guest": download(),
    "a download, Ada": download("ada"),
    "a download, Bob": download("bob")
  }) as unknown as Effect.Effect<typeof expected, unknown>
})

it.live.each([
  ["an App", startWithKeys(Program.app as never)],
  ["composed layers", startWithKeys(Program.composed)],
  ["TestCloud", startTestCloud]
] as const)("[AC17] each way in gives each caller the same answers, on %s", ([, start]) =>
  Effect.gen(function* () {
    assert.deepStrictEqual(yield* askAll((yield* start) as never), expected)
  }).pipe(Effect.provide(Logger.layer([])))
)
