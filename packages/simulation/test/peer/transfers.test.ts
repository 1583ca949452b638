import { assert, describe, it } from "@effect/vitest"
import { type Connection, Envelope } from "@distri/core"
import { Disk, type DiskFailed } from "@distri/log/storage/Disk"
import { FindGrant, ReadResource } from "@distri/core/peer/Protocol"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Random from "effect/Random"
import { long } from "../../../harness/tags.ts"
import { fails, granted, join, photo, story, wiretap } from "./story.ts"

const large = photo("cat.jpg", Envelope.contentMaxBytes)
const medium = photo("cat.jpg", 2_000_000)
const isSame = (one: Uint8Array, other: Uint8Array) => Buffer.compare(one, other) === 0

/** A `swap`: what the peer reads from its files passes through `change`. */
const reading = (
  change: (bytes: Uint8Array, offset: number) => Effect.Effect<Uint8Array, DiskFailed>
) =>
  Layer.effect(
    Disk,
    Effect.map(Disk, (disk) => ({
      ...disk,
      open: (path, mode) =>
        Effect.map(disk.open(path, mode), (file) => ({
          ...file,
          readAt: (offset, length) =>
            Effect.flatMap(file.readAt(offset, length), (bytes) => change(bytes, offset))
        }))
    }))
  )

describe.each([
  ["direct", true],
  ["relayed", false]
] as const)("[PE3] a download of 16 MiB, %s,", (path, direct) => {
  long(it.effect)(
    "resumes after random disconnects, a stall and corrupt data, and costs one view",
    () =>
      story(function* () {
        const cuts = yield* Effect.replicateEffect(Random.nextIntBetween(600_000, 2_000_000), 5)
        const mishaps = [
          () => Effect.never,
          (bytes: Uint8Array) => Effect.succeed(bytes.toReversed())
        ]
        const open: Array<Connection> = []
        const swap = Layer.merge(
          wiretap((connection) => Effect.sync(() => (open.push(connection), connection))),
          reading((bytes, offset) => {
            if (offset <= 15_000_000 && offset + bytes.length > 15_000_000 && mishaps.length > 0)
              return mishaps.shift()!(bytes)
            if (cuts.length === 0 || (cuts[0]! -= bytes.length) > -1_000_000)
              return Effect.succeed(bytes)
            cuts.shift()
            return Effect.as(
              Effect.forEach(open.splice(0), ({ cut }) => cut!),
              bytes
            )
          })
        )
        const { ana, ben } = yield* granted(3, { ana: { direct, swap } }, large)
        const progress: Array<number> = []
        const { bytes, ...rest } = yield* ben.accessResource(ana.id, "cat.jpg", {
          onProgress: ({ received }) => progress.push(received)
        })
        assert.isTrue(isSame(bytes, large.bytes))
        assert.deepStrictEqual([rest, cuts, mishaps], [{ remaining: 2, path }, [], []])
        assert.lengthOf(
          progress.filter((received, at) => received < progress[at - 1]!),
          1,
          "only the lie starts it anew"
        )
      })
  )
})

it.effect.each([
  ["alters the file", "ContentDamaged", (bytes: Uint8Array) => Effect.succeed(bytes.toReversed())],
  ["cuts it short", "ContentDamaged", (bytes: Uint8Array) => Effect.succeed(bytes.subarray(1))],
  ["answers with too much", "PeerUnreachable", () => Effect.succeed(new Uint8Array(18_000_000))],
  ["stalls", "PeerUnreachable", () => Effect.never]
] as const)("[PE3] an owner that %s every time costs no view: %s", ([, tag, change]) =>
  story(function* () {
    const { used, view } = yield* granted(1, { ana: { swap: reading(change) } })
    yield* fails(tag, view)
    assert.strictEqual(yield* used, 0)
  })
)

long(it.effect)(
  "[PE3] an owner that is offline costs no view, and the download goes on after both have restarted",
  () =>
    story(function* () {
      const swap = reading((bytes, offset) =>
        offset < 1_000_000 ? Effect.succeed(bytes) : Effect.never
      )
      const { ana, ben, used, view } = yield* granted(1, { ana: { swap } }, medium)
      yield* Effect.forkScoped(Effect.delay(ana.stop, "5 seconds"))
      assert.include(
        (yield* fails("PeerUnreachable", view)).message,
        "ana (through the cloud: it did not answer)"
      )
      assert.strictEqual(yield* used, 0)
      yield* Effect.andThen(ben.stop, join("ana"))
      const progress: Array<number> = []
      const { bytes } = yield* (yield* join("ben")).accessResource(ana.id, "cat.jpg", {
        onProgress: ({ received }) => progress.push(received)
      })
      assert.isTrue(isSame(bytes, medium.bytes))
      assert.isAtLeast(progress[0]!, 1_000_000)
    })
)

it.effect("[PE3] a file that was damaged on the viewer's disk is fetched anew", () =>
  story(function* () {
    const { view } = yield* granted(3)
    yield* view
    const { list, open } = yield* Disk
    const [name] = yield* list("ben/cache")
    yield* (yield* open(`ben/cache/${name}`, "write")).writeAt(50, new Uint8Array(8))
    assert.deepStrictEqual(yield* view, { bytes: photo().bytes, remaining: 1, path: "direct" })
  })
)

long(it.effect)("[PE16] the cache deletes the least recently used file, also after a restart", () =>
  story(
    function* () {
      const [ana, ben] = [yield* join("ana"), yield* join("ben")]
      yield* ana.publishInfo([..."abcd"].map((name) => photo(name)))
      for (const name of "abcd") yield* ana.grantResource(ben.id, name, 9)
      const fetched = (peer: typeof ben, names: string) =>
        Effect.filter([...names], (name) =>
          Effect.map(peer.accessResource(ana.id, name), ({ path }) => path !== "local")
        )
      assert.deepStrictEqual(yield* fetched(ben, "abca"), ["a", "b", "c"])
      yield* ben.stop
      assert.deepStrictEqual(yield* fetched(yield* join("ben"), "dacb"), ["d", "b"])
    },
    { limits: { cacheBytesMax: 500 } }
  )
)

long(it.effect)(
  "[PE16] a relay enforces its rate limit, and a download resumes past its byte limit",
  () =>
    story(
      function* () {
        let tunnels = 0
        const swap = wiretap((connection) => Effect.sync(() => (tunnels++, connection)))
        const { view } = yield* granted(1, { ana: { direct: false, swap } }, medium)
        const startMs = yield* Clock.currentTimeMillis
        assert.isTrue(isSame((yield* view).bytes, medium.bytes))
        assert.closeTo((yield* Clock.currentTimeMillis) - startMs, 12_500, 2500)
        assert.isAbove(tunnels, 1)
      },
      { limits: { relayBytesPerSecond: 200_000, relayBytesMax: 1_200_000 } }
    )
)

it.effect("a download gets through a link of 4 kB/s", () =>
  story(
    function* () {
      const { view } = yield* granted(1, { ana: { direct: false } }, photo("cat.jpg", 300_000))
      assert.lengthOf((yield* view).bytes, 300_000)
    },
    { limits: { relayBytesPerSecond: 4000 } }
  )
)

long(it.effect)(
  "a stalled viewer holds 32 of the owner's replies, and blocks no other viewer",
  () =>
    story(function* () {
      let held = 0
      const stuck = Effect.suspend(() => (held++, Effect.never))
      const swap = wiretap((connection) => {
        const send: Connection["send"] = (head, body) =>
          (body?.length ?? 0) > 1000 ? stuck : connection.send(head, body)
        const isEve = connection.proof?._tag === "Client" && connection.proof.name === "eve"
        return Effect.succeed(isEve ? { ...connection, send } : connection)
      })
      const { ana, view } = yield* granted(1, { ana: { swap } }, medium)
      const eve = yield* join("eve")
      const { terms } = yield* eve.cloud(FindGrant, yield* ana.grantResource(eve.id, "cat.jpg", 1))
      yield* Effect.replicateEffect(
        Effect.forkScoped(eve.call(ana.id, ReadResource, { terms, offset: 0, length: 1 << 20 })),
        300
      )
      yield* Effect.delay(view, "3 seconds")
      assert.strictEqual(held, 32)
    })
)

long(it.effect)("a view follows what the owner changes during its download", () =>
  story(
    function* () {
      const { ana, ben, view } = yield* granted(1, { ana: { direct: false } }, medium)
      const grant = ana.grantResource(ben.id, "cat.jpg", 1)
      yield* Effect.forkScoped(Effect.delay(grant, "1 second"))
      yield* Effect.andThen(view, grant)
      yield* Effect.forkScoped(Effect.delay(ana.publishInfo([photo()]), "1 second"))
      yield* fails("ContentReplaced", view)
    },
    { limits: { relayBytesPerSecond: 200_000 } }
  )
)
