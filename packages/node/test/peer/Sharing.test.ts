// @module-tag long
import { assert, it } from "@effect/vitest"
import { asSystem, Database, defaultPeerLimits, Envelope, PeerLimits } from "@distri/core"
import * as Grant from "@distri/core/peer/Grant"
import type { Signed } from "@distri/core/peer/Signed"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Redacted from "effect/Redacted"
import * as Stream from "effect/Stream"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import * as fs from "node:fs"
import * as net from "node:net"
import * as path from "node:path"
import { unseal } from "../../../core/src/peer/bytes.ts"
import * as CloudKeys from "../../src/cloudKeys.ts"
import * as PeerFile from "../../src/peerFile.ts"
import { startCloud, tagOf } from "../../../harness/peer/cloud.ts"

const large = { name: "large", bytes: randomBytes(Envelope.contentMaxBytes) }

/** A relay is tried after a second, and on a busy machine it could open before the direct way. */
const withoutRelay = Effect.provideService(startCloud(), PeerLimits, {
  ...defaultPeerLimits,
  relaysMax: 0
})

it.live.each([
  ["direct", true],
  ["relayed", false]
] as const)("16 MiB arrive intact: %s", ([way, direct]) =>
  Effect.gen(function* () {
    const { join } = yield* direct ? withoutRelay : startCloud()
    const [ana, ben] = [yield* join("ana", { direct }), yield* join("ben")]
    yield* ana.publishInfo([large])
    yield* ana.grantResource(ben.id, "large", 3)
    const { bytes, ...rest } = yield* ben.accessResource(ana.id, "large")
    assert.deepStrictEqual(rest, { remaining: 2, path: way })
    assert.isTrue(large.bytes.equals(bytes))
  })
)

it.live(
  "[PE3] a download over a socket that is cut at random places resumes, and costs one view",
  () =>
    Effect.gen(function* () {
      const { join } = yield* withoutRelay
      const cuts = yield* Effect.replicateEffect(Random.nextIntBetween(600_000, 3_000_000), 5)
      const port = yield* cuttingProxy(cuts)
      const ana = yield* join("ana", {
        listen: `127.0.0.2:${port}`,
        advertise: [`127.0.0.1:${port}`]
      })
      const ben = yield* join("ben", { advertise: [] })
      yield* ana.publishInfo([large])
      yield* ana.grantResource(ben.id, "large", 3)
      const progress: Array<number> = []
      const { bytes, remaining } = yield* ben.accessResource(ana.id, "large", {
        onProgress: ({ received }) => progress.push(received)
      })
      assert.isTrue(large.bytes.equals(bytes))
      assert.strictEqual(remaining, 2)
      assert.isEmpty(cuts)
      assert.deepStrictEqual(
        progress,
        progress.toSorted((a, b) => a - b)
      )
    }).pipe(Random.withSeed(1))
)

it.live("[PE10] a node's data cannot decrypt a resource without the viewer's key", () =>
  Effect.gen(function* () {
    const { data, home, join, key, services } = yield* startCloud()
    const [ana, ben] = [yield* join("ana", { direct: false }), yield* join("ben")]
    const picture = randomBytes(48)
    yield* ana.publishInfo([{ name: "cat.jpg", bytes: picture }])
    const grant = yield* ana.grantResource(ben.id, "cat.jpg", 3)
    yield* ben.accessResource(ana.id, "cat.jpg")

    yield* Effect.gen(function* () {
      const { backup, documents } = yield* Database
      const stored = (name: string) =>
        Effect.map(
          documents.read({ collection: `distri--${name}` }),
          ({ found }): any => found[0]!.document
        )
      const sealing = Redacted.value(CloudKeys.make(key).sealing[0])
      const dataKey = yield* unseal(sealing, "0", (yield* stored("keys")).sealed[0])
      const share = yield* unseal(dataKey, grant, (yield* stored("shares")).share.bytes)
      const terms = yield* Grant.Terms.verify(
        (yield* stored("grants")).terms as Signed,
        ana.id,
        "distri"
      )
      // More than a node has: the sealed file.
      const file = fs.readFileSync(path.join(home("ana").folder, "own", `${terms.contentId}.dst`))
      for (const guess of [sealing, dataKey, share, terms.ephemeral]) {
        assert.strictEqual(
          yield* tagOf(Grant.unwrap(terms, Redacted.make(guess), share)),
          "CryptoError"
        )
        assert.strictEqual(
          yield* tagOf(Envelope.open(file, Envelope.contentKey(guess))),
          "WrongKeyOrTampered"
        )
      }

      const { exchange, signing } = (yield* PeerFile.read(home("ben").folder))!
      assert.strictEqual(
        yield* tagOf(Grant.unwrap(terms, Redacted.make(exchange), new Uint8Array(32))),
        "CryptoError"
      )
      const contentKey = yield* Grant.unwrap(terms, Redacted.make(exchange), share)
      assert.isTrue(picture.equals(yield* Envelope.open(file, contentKey)))

      const files = fs.readdirSync(data).filter((name) => name !== "lock")
      const all = Buffer.concat([
        ...files.map((name) => fs.readFileSync(path.join(data, name))),
        ...(yield* Stream.runCollect(backup))
      ])
      assert.isTrue(
        contains(all, (yield* stored("shares")).share.bytes),
        "the search finds what is stored"
      )
      for (const secret of [picture, Redacted.value(contentKey), exchange, signing, share, dataKey])
        assert.isFalse(contains(all, secret))
    }).pipe(asSystem, Effect.provideContext(services))
  })
)

/** As bytes, in hexadecimal, or in base64 at any alignment. */
const contains = (all: Buffer, bytes: Uint8Array) =>
  [0, 1, 2].some((from) => {
    const part = Buffer.from(bytes.subarray(from, from + 24))
    return [part, part.toString("hex"), part.toString("base64"), part.toString("base64url")].some(
      (form) => all.includes(form)
    )
  })

/**
 * A proxy from a port of 127.0.0.1 to the same port of 127.0.0.2. Cuts each connection once the server has
 * sent the next byte count in `cuts`.
 */
const cuttingProxy = Effect.fnUntraced(function* (cuts: Array<number>) {
  const server = net.createServer((client) => {
    const upstream = net.connect(client.localPort!, "127.0.0.2")
    let left = cuts.shift() ?? Infinity
    client
      .on("error", () => {})
      .on("close", () => upstream.destroy())
      .pipe(upstream)
    upstream.on("error", () => {}).on("close", () => client.end())
    upstream.on("data", (chunk: Buffer) => {
      client.write(chunk.subarray(0, left))
      left -= chunk.length
      if (left <= 0) upstream.destroy()
    })
  })
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
  yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
  return (server.address() as net.AddressInfo).port
})
