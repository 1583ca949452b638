/** The user and the order of a page's calls, for the client without React. `react/test/model` draws many more. */
import { Client, CloudNode, Collection, db, Mutation, Service, User } from "@distri/core"
import { assert } from "@effect/vitest"
import { Clock, Context, Duration, Effect, Fiber, Latch, Layer, Option, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { WebSocket } from "ws"
import { long } from "../../harness/tags.ts"
import { connect as connectWithPromises } from "../../promises/src/index.ts"
import * as GatewayClient from "../src/GatewayClient.ts"
import { eventually, poll, startGateway, test } from "./support.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
class Lines extends Collection.make("lines", {
  document: Schema.Struct({ _id: Schema.String, at: Schema.Int, text: Schema.String }),
  open: true
}) {}
class Say extends Mutation.make("Say", { user: Me.optional, payload: Schema.String }) {}
class Who extends Service.make("Who", { user: Me.optional, success: Schema.String }) {}
const Api = RpcGroup.make(Say, Who)

const texts = Array.from({ length: 12 }, (_, at) => String(at))
const line = (at: number) => ({ at, text: String(at) })
const byAda = texts.map((text) => `ada ${text}`)

long(test)(
  "[UI6] mutations wait for no reply, and take effect once and in order although all replies are lost",
  function* () {
    const { browser, connect, lines } = yield* start
    const { say } = yield* connect({ token: async () => "ada" })
    browser.hears = false
    const calls = yield* Effect.forEach(texts, say)
    yield* poll(lines, ({ length }) => length === texts.length)
    yield* browser.goOffline
    Object.assign(browser, { hears: true, isOnline: true })
    assert.deepEqual(new Set(yield* Effect.all(calls)), new Set(["done"]))
    assert.deepEqual(yield* lines, byAda)
  }
)

test("[UI6] mutations of any size that waited offline keep their order", function* () {
  const { browser, connect, lines } = yield* start
  const { say } = yield* connect({ token: "ada" })
  yield* browser.goOffline
  const calls = yield* Effect.forEach(texts, (text, at) => say(text.padEnd(at % 5 ? 0 : 200_000)))
  browser.isOnline = true
  yield* Effect.all(calls)
  assert.deepEqual(yield* lines, byAda)
})

test("[UI23] a tab asks before it closes, for as long as a mutation is pending", function* () {
  const { browser, connect } = yield* start
  const tab = new EventTarget()
  const globals = {
    addEventListener: tab.addEventListener.bind(tab),
    removeEventListener: tab.removeEventListener.bind(tab)
  }
  const asks = () => !tab.dispatchEvent(new Event("beforeunload", { cancelable: true }))
  const { say } = yield* connect({ token: "ada" })
  yield* Effect.acquireRelease(
    Effect.sync(() => Object.assign(globalThis, globals)),
    () =>
      Effect.sync(() => Object.keys(globals).map((it) => Reflect.deleteProperty(globalThis, it)))
  )
  yield* browser.goOffline
  assert.isFalse(asks())
  const call = yield* say("queued")
  assert.isTrue(asks())
  browser.isOnline = true
  yield* call
  assert.isFalse(asks())
})

test("[UI6] a slow mutation holds up the next, but no other service, and none without `ordered`", function* () {
  const { connect, gate, lines } = yield* start
  const [ada, bob] = [
    yield* connect({ token: "ada" }),
    yield* connect({ token: "bob", ordered: false })
  ]
  const calls = yield* Effect.all([ada.say("slow"), ada.say("next"), bob.say("slow")])
  yield* Effect.all([ada.who, Effect.flatten(bob.say("next"))])
  assert.deepEqual(yield* lines, ["bob next"])
  yield* Effect.all([gate.open, ...calls])
  assert.deepEqual(
    (yield* lines).filter((line) => line.startsWith("ada")),
    ["ada slow", "ada next"]
  )
})

for (const by of ["token", "cookie"] as const)
  for (const [last, next] of [
    ["ada", "bob"],
    ["ada", undefined],
    [undefined, "bob"]
  ])
    test(`[UI5] calls of ${last ?? "a guest"} do not run as ${next ?? "a guest"}, by ${by}`, function* () {
      const { browser, connect, lines } = yield* start
      browser[by] = last
      const { client, say, who } = yield* connect({ token: () => browser.token })
      browser.hears = false
      const repeated = yield* say("repeated")
      yield* poll(lines, ({ length }) => length === 1)
      yield* browser.goOffline
      const write = client.collection(Lines).add({ at: 9, text: "written" })
      const waiting = [yield* say("waiting"), yield* begin(who), yield* begin(write)]
      Object.assign(browser, { [by]: next, hears: true, isOnline: true })
      assert.deepEqual(new Set(yield* Effect.all(waiting)), new Set(["NotAuthorized"]))
      assert.equal(yield* repeated, "UnknownOutcome")
      assert.equal(yield* who, next ?? "guest")
      assert.deepEqual(yield* lines, [`${last ?? "guest"} repeated`])
    })

test("[UI5] a transaction does not commit as the user who logs in while it runs", function* () {
  const { browser, connect, lines } = yield* start
  browser.token = "ada"
  const { client, who } = yield* connect({ token: () => browser.token })
  const hasChanged = Latch.makeUnsafe(false)
  const transaction = yield* begin(
    client.transaction((tx) => Effect.andThen(tx.collection(Lines).add(line(0)), hasChanged.await))
  )
  browser.token = "bob"
  yield* Effect.andThen(who, hasChanged.open)
  assert.deepEqual([yield* transaction, yield* lines], ["NotAuthorized", []])
})

test("[UI5] a write of several requests does not go on as the next user", function* () {
  const { browser, connect, writers } = yield* start
  const { client } = yield* connect({ token: () => (writers.length > 0 ? "bob" : "ada") })
  const many = Array.from({ length: 201 }, (_, at) => line(at))
  yield* Effect.ignore(client.collection(Lines).addAll(many))
  assert.deepEqual(new Set(writers), new Set(["ada"]))

  browser.token = "ada"
  const lines = (yield* connect({ token: () => browser.token })).client.collection(Lines)
  const { id } = yield* lines.add(line(0))
  yield* browser.goOffline
  const replaced = yield* begin(lines.replace({ _id: id, ...line(1) }))
  Object.assign(browser, { token: "bob", isOnline: true })
  assert.equal(yield* replaced, "NotAuthorized")
})

long(test)(
  "[UI5] the writes of two users share no batch, and each follows its token at once",
  function* () {
    const { browser, connect, lines, readers, writers } = yield* start
    browser.token = "ada"
    const collection = (yield* connect({ token: () => browser.token })).client.collection(Lines)
    yield* collection.add(line(0))
    yield* browser.goOffline
    const ofAda = yield* begin(collection.add(line(1)))
    browser.token = "bob"
    const ofBob = yield* begin(collection.add(line(2)))
    browser.isOnline = true
    assert.deepEqual([yield* ofAda, yield* ofBob], ["NotAuthorized", "done"])
    browser.token = "cy"
    yield* collection.add(line(3))
    assert.deepEqual(
      [yield* lines, [...new Set(writers)]],
      [
        ["0", "2", "3"],
        ["ada", "bob", "cy"]
      ]
    )
    browser.token = "ada"
    yield* collection.count()
    assert.equal(readers.at(-1), "ada")
  }
)

test("[UI5] a write before the first connection, and before its code has loaded, keeps its user", function* () {
  const { browser, url, writers } = yield* start
  Object.assign(browser, { token: "ada", isOnline: false })
  const cloud = yield* Effect.acquireRelease(
    Effect.promise(() => connectWithPromises({ url, token: () => browser.token })),
    ({ close }) => Effect.promise(close)
  )
  const outcomes = [
    cloud.collection(Lines).add(line(0)),
    cloud.transaction((tx) => tx.collection(Lines).add(line(1)))
  ].map((write) => write.catch(({ _tag }) => _tag))
  Object.assign(browser, { token: "bob", isOnline: true })
  const tags = yield* Effect.promise(() => Promise.all(outcomes))
  assert.deepEqual([tags, writers], [["NotAuthorized", "NotAuthorized"], []])
})

long(test)(
  "[UI5] on an open connection, a call is that of whoever the token function names",
  function* () {
    const { browser, connect } = yield* start
    const { who } = yield* connect({ token: () => browser.token })
    for (const user of ["ada", "bob", undefined, "ada"]) {
      browser.token = user
      assert.equal(yield* who, user ?? "guest")
    }
  }
)

test("[UI5] a function that makes a new token each time keeps its connection, until its user changes", function* () {
  const { browser, connect, lines } = yield* start
  let [user, asked] = ["ada", 0]
  const { say, who } = yield* connect({ token: () => `${user}.${++asked}` })
  for (const text of texts) yield* Effect.flatten(say(text))
  assert.deepEqual([yield* lines, browser.dials], [byAda, 1])
  user = "bob"
  assert.equal(yield* who, "bob")
})

for (const [sub, outcome] of [
  ["ada", "done"],
  ["bob", "NotAuthorized"]
] as const)
  test(`[UI5] a call with a JWT of ${sub} that expires offline is ${outcome} as ada`, function* () {
    const { browser, connect } = yield* start
    browser.token = jwt("ada", "first")
    const { say } = yield* connect({ token: () => browser.token })
    yield* browser.goOffline
    browser.token = jwt(sub, "expired")
    const call = yield* say("note")
    Object.assign(browser, { token: jwt("ada", "third"), isOnline: true })
    assert.equal(yield* call, outcome)
  })

test("[UI5] a call waits for a slow token function, within its timeout", function* () {
  let token = Effect.succeed("ada")
  const { client } = yield* (yield* start).connect({ token: Effect.suspend(() => token) })
  token = Effect.never
  for (const call of [
    client.call(Say, "", { timeout: 1 }),
    client.call(Who, undefined, { timeout: 1 })
  ])
    assert.deepInclude(yield* Effect.flip(Effect.asVoid<unknown, object, never>(call)), {
      started: false
    })
})

test("[UI8] a token that is missing once, or offline, loses no call", function* () {
  const { browser, connect, lines } = yield* start
  let missing = 0
  const token = () => (missing-- > 0 || !browser.isOnline ? null : "ada")
  const { say } = yield* connect({ token })
  missing = 1
  yield* Effect.flatten(say("0"))
  yield* browser.goOffline
  const call = yield* say("1")
  browser.isOnline = true
  yield* call
  assert.deepEqual(yield* lines, ["ada 0", "ada 1"])
})

long(test)("[UI8] a guest's page keeps asking for a token", function* () {
  const { browser, connect, tokens } = yield* start
  yield* connect({ token: () => browser.token })
  browser.token = "ada"
  yield* eventually(() => browser.dials === 2)
  assert.include(tokens, "ada")
})

const jwt = (sub: string, signature: string) =>
  `${sub}.${Buffer.from(JSON.stringify({ sub })).toString("base64url")}.${signature}`

/** Starts a call, and returns the effect that waits for its end. */
const begin = (call: Effect.Effect<unknown, { readonly _tag: string }>) =>
  call.pipe(
    Effect.match({ onFailure: ({ _tag }) => _tag, onSuccess: () => "done" }),
    Effect.forkChild({ startImmediately: true }),
    Effect.map(Fiber.join)
  )

const start = Effect.gen(function* () {
  const gate = Latch.makeUnsafe(false)
  const name = Effect.map(Me.optional, (me) => Option.getOrUndefined(me)?.id ?? "guest")
  const say = Say.toLayer(function* (text) {
    if (text === "slow") yield* gate.await
    yield* db(Lines).add({ at: yield* db(Lines).count(), text: `${yield* name} ${text.trim()}` })
  })
  const Node = CloudNode.layer(Api, {
    listen: "127.0.0.1:0",
    collections: [Lines],
    database: () => true
  })
  const node = yield* Layer.build(Layer.provide(Node, [say, Who.toLayer(() => name)]))
  const seeds = [Context.get(node, CloudNode).address]
  const direct = Context.get(yield* Layer.build(Client.layer({ seeds })), Client)
  const tokens: Array<string | undefined> = []
  const [readers, writers]: [Array<string>, Array<string>] = [[], []]
  const { url } = yield* startGateway(direct, {
    services: Api,
    collections: [Lines],
    authorize: ({ id }, { action }) => {
      if (action === "read") readers.push(id)
      if (action === "write") writers.push(id)
      return true
    },
    authenticate: async ({ cookies, token = cookies["user"] }) => {
      tokens.push(token)
      return token && !token.endsWith("expired") ? { id: token.split(".")[0]! } : undefined
    }
  })
  const browser = yield* makeBrowser
  const real = yield* Clock.Clock
  /** Backoffs and the waits for a token take 5 ms. */
  const hurried = Effect.provideService(
    Clock.Clock,
    Object.assign(Object.create(real), {
      sleep: (time: Duration.Duration) =>
        real.sleep(Duration.toMillis(time) > 1000 ? time : Duration.millis(5))
    })
  )
  const connect = Effect.fnUntraced(function* (options: Omit<GatewayClient.Options, "url">) {
    const layer = GatewayClient.layer({ url, ...options })
    const client = Context.get(yield* hurried(Layer.build(layer)), Client)
    const who = hurried(client.call(Who, undefined))
    yield* who
    return { client, who, say: (text: string) => begin(hurried(client.call(Say, text))) }
  })
  const lines = Effect.map(direct.collection(Lines).read({ sort: [["at", 1]] }), ({ found }) =>
    found.map(({ document }) => document.text)
  )
  return { browser, connect, gate, lines, readers, tokens, url, writers }
})

/** Replaces the global `WebSocket` with one that has a cookie, and a network that the test controls. */
const makeBrowser = Effect.gen(function* () {
  const sockets = new Set<WebSocket>()
  const browser = {
    token: undefined as string | undefined,
    cookie: undefined as string | undefined,
    isOnline: true,
    hears: true,
    dials: 0,
    goOffline: Effect.suspend(() => {
      browser.isOnline = false
      for (const socket of sockets) socket.terminate()
      return eventually(() => sockets.size === 0)
    }) as Effect.Effect<void>
  }
  class Socket extends WebSocket {
    constructor(url: string, protocols: Array<string>) {
      if (!browser.isOnline) throw new Error("offline")
      super(url, protocols, { headers: { cookie: `user=${browser.cookie ?? ""}` } })
      browser.dials++
      sockets.add(this.on("close", () => sockets.delete(this)))
    }
    override emit(event: string, ...parts: Array<unknown>) {
      const isLost = event === "message" && !browser.hears
      return isLost || super.emit(event, ...parts)
    }
  }
  const original = { WebSocket: globalThis.WebSocket }
  Object.assign(globalThis, { WebSocket: Socket })
  yield* Effect.addFinalizer(() => Effect.sync(() => Object.assign(globalThis, original)))
  return browser
})
