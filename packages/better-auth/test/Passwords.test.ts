/** The hashing of passwords under a crowd: its turns, its limits, its nodes and its threads. */
import * as OwnClient from "@distri/core/OwnClient"
import { Load } from "@distri/rpc/base/Load"
import { assert, vi } from "@effect/vitest"
import * as Stock from "better-auth/crypto"
import { Clock, Effect, Fiber, Layer, Option } from "effect"
import { scryptSync } from "node:crypto"
import { readdirSync } from "node:fs"
import { getPriority } from "node:os"
import { long } from "../../harness/tags.ts"
import { BetterAuth } from "../src/index.ts"
import * as Scrypt from "../src/scrypt.ts"
import {
  app,
  emailAndPassword,
  live,
  Me,
  password,
  start as startWithGateway,
  test
} from "./program.ts"

/** Accounts on `count` nodes, whose own `hash` takes `hashMs`. An unknown user costs a hash too. */
const start = Effect.fnUntraced(function* (count: number, hashMs: number) {
  const hashes = { running: 0, most: 0, byNode: Array<number>(count).fill(0) }
  const authAt = (at: number) => {
    const hash = async () => {
      hashes.byNode[at]!++
      hashes.most = Math.max(hashes.most, ++hashes.running)
      await BetterAuth.run(Effect.sleep(hashMs))
      hashes.running--
      return "hash"
    }
    return BetterAuth.make(Me, { emailAndPassword: { enabled: true, password: { hash } } })
  }
  const seeds = hashes.byNode.map((_, at) => `127.0.0.1:${at + 1}`)
  const nodes = yield* Effect.forEach(
    seeds,
    (listen, at) =>
      Layer.build(app(authAt(at))({ listen, seeds, drainTimeout: 0, leaveOnStop: false })),
    { concurrency: "unbounded" }
  )
  // As a gateway in the process of the first node has it.
  const own = yield* Effect.provide(OwnClient.find, nodes[0]!)
  const client = yield* Layer.build(Option.getOrThrow(own).layer)
  yield* Effect.sleep("2 seconds")
  const gateway = authAt(0)
  const signIn = Effect.fnUntraced(function* (address: string) {
    const startMs = yield* Clock.currentTimeMillis
    const { headers, status } = yield* gateway.respond({
      method: "POST",
      target: "/api/auth/sign-in/email",
      headers: { host: "localhost", "content-type": "application/json", "distri-address": address },
      body: Buffer.from(JSON.stringify({ email: "nobody@example.com", password })),
      origins: []
    })
    const retryAfter = new Map(headers).get("retry-after")
    return { status, retryAfter, ms: (yield* Clock.currentTimeMillis) - startMs }
  }, Effect.provide(client))
  const crowd = (size: number, addressOf = (at: number) => `192.0.2.${at}`) =>
    Effect.all(
      Array.from({ length: size }, (_, at) => signIn(addressOf(at))),
      { concurrency: "unbounded" }
    )
  return { crowd, hashes, signIn }
})

test("[FA24] addresses take turns at a program's own hash, of which two run at once", function* () {
  const { crowd, hashes, signIn } = yield* start(1, 200)
  const flood = yield* Effect.forkChild(crowd(30, () => "192.0.2.1"))
  yield* Effect.sleep(100)
  assert.isBelow((yield* signIn("192.0.2.2")).ms, 1000)
  assert.isTrue((yield* Fiber.join(flood)).every(({ status }) => status === 401))
  assert.deepEqual([hashes.most, hashes.byNode], [2, [31]])
})

test("[FA24] a crowd beyond the queue is refused at once, and who has waited 15 s then", function* () {
  const { crowd, hashes } = yield* start(1, 4000)
  const replies = yield* crowd(140)
  const refused = replies.filter(({ retryAfter, status }) => status === 503 && retryAfter === "10")
  assert.lengthOf(
    refused.filter(({ ms }) => ms < 1000),
    140 - 128 - 4
  )
  assert.isTrue(refused.every(({ ms }) => ms < 16_000))
  assert.deepEqual([refused.length, hashes.byNode], [130, [10]])
})

test("[FA24] while the node's thread is late, a crowd is served more slowly, and a lone sign-in is not", function* () {
  const late = { cores: 1, sample: Effect.succeed({ eventLoopP99Ms: 200, heapRatio: 0 }) }
  const { crowd, signIn } = yield* Effect.provideService(start(1, 10), Load, late)
  assert.isBelow((yield* signIn("192.0.2.1")).ms, 500)
  assert.isAbove(Math.max(...(yield* crowd(10)).map(({ ms }) => ms)), 1200)
})

test("[FA25] a gateway spreads sign-ins over the nodes", function* () {
  const { crowd, hashes } = yield* start(3, 200)
  yield* crowd(13)
  assert.deepEqual(hashes.byNode, [5, 4, 4])
})

const threads = () => readdirSync("/proc/self/task")

/** The threads of earlier tests may end at any moment. */
const lowThreadsBesides = (earlier: ReadonlyArray<string>) =>
  threads().filter((id) => !earlier.includes(id) && getPriority(Number(id)) > getPriority())

long(live)(
  "[FA25] the hashes are better-auth's, and on Linux their thread has a low priority",
  function* () {
    const { hash, verify } = yield* Scrypt.make
    const isLowered = process.platform === "linux" && getPriority() < 19
    const before = isLowered ? threads() : []
    // The ligature is normalised.
    const typed = "ﬁve apples"
    const key = scryptSync(password, "imported", 64, { N: 16_384, r: 16, maxmem: 2 ** 26 })
    const imported = { hash: `imported:${key.toString("hex")}`, password }
    assert.isTrue(yield* Effect.promise(() => verify(imported)))
    if (isLowered) assert.lengthOf(lowThreadsBesides(before), 1)
    yield* Effect.promise(async () => {
      const stored = await Stock.hashPassword(typed)
      assert.isTrue(await verify({ hash: stored, password: typed }))
      assert.isFalse(await verify({ hash: stored, password }))
      assert.isTrue(await Stock.verifyPassword({ hash: await hash(typed), password: typed }))
    })
    if (isLowered) assert.lengthOf(lowThreadsBesides(before), 1)
  }
)

live("[FL2] in a full database, a user signs in and out, but nobody signs up", function* () {
  const accounts = BetterAuth.make(Me, { emailAndPassword, rateLimit: { enabled: true } })
  const { auth, documents, logs, signIn, signUp, who } = yield* startWithGateway(accounts, {
    databaseLimits: { maxDocuments: 100 }
  })
  yield* signUp("ada")
  yield* documents.execute({ _tag: "CreateCollection", collection: "a" })
  const add = documents.execute({ _tag: "AddDocument", collection: "a", document: {} })
  assert.equal((yield* Effect.flip(Effect.forever(add)))._tag, "DatabaseFull")
  const { login } = yield* signIn("ada")
  assert.equal(yield* who(login), "ada@example.com")
  const printed = vi.spyOn(console, "error")
  assert.match(JSON.stringify((yield* signUp("bob")).json), /the database is full/)
  assert.isEmpty(printed.mock.calls)
  printed.mockRestore()
  assert.equal((yield* auth("/sign-out", {}, login)).status, 200)
  assert.notMatch(logs.join("\n"), /\n\s+at /)
})

test("a full database without a reserve refuses a sign-in without telling the visitor its sizes", function* () {
  const auth = BetterAuth.make(Me, {
    emailAndPassword: { enabled: true },
    rateLimit: { enabled: true }
  })
  const node = yield* Layer.build(
    app(auth)({ listen: "127.0.0.1:1", databaseLimits: { maxDocuments: 1 } })
  )
  const client = yield* Layer.build(
    Option.getOrThrow(yield* Effect.provide(OwnClient.find, node)).layer
  )
  const signIn = (address: string) =>
    auth.respond({
      method: "POST",
      target: "/api/auth/sign-in/email",
      headers: { host: "localhost", "content-type": "application/json", "distri-address": address },
      body: Buffer.from("{}"),
      origins: []
    })
  const { message } = yield* Effect.forEach(["10.0.0.1", "10.0.0.2", "10.0.0.3"], signIn).pipe(
    Effect.flip,
    Effect.provide(client)
  )
  assert.match(message, /^the database is full; try again/)
})
