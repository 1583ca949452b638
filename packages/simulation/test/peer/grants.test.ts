import { assert, it } from "@effect/vitest"
import {
  Database,
  type GrantStatus,
  type ListChange,
  StatsService,
  UnknownOutcome,
  type Address
} from "@distri/core"
import { Disk } from "@distri/log/storage/Disk"
import { ChangeGrant, CreateGrant, TakeView } from "@distri/core/peer/Protocol"
import * as Clock from "effect/Clock"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { long } from "../../../harness/tags.ts"
import { peerNode } from "./node.ts"
import { answering, fails, granted, join, Nodes, photo, story } from "./story.ts"

const nonce = (number: number) => String(number).padStart(32, "0")
const until = (ms: number) =>
  Effect.flatMap(Clock.monotonicTimeNanos, (now) => Effect.sleep(ms - Number(now) / 1e6))
const isOpen = ({ _tag }: { _tag: string }) => _tag !== "Exhausted"
const show = (change: ListChange<GrantStatus>) =>
  change.kind === "list" ? change.items.map(({ used }) => used) : change.item.remaining
const inSeconds = (seconds: number) => Effect.map(DateTime.now, DateTime.add({ seconds }))

it.effect(
  "a viewer requests ten views, is granted three, and uses them while the owner is offline",
  () =>
    story(function* () {
      const [ana, ben] = [yield* join("ana"), yield* join("ben")]
      yield* ana.publishInfo([photo()])
      assert.deepStrictEqual(yield* ben.findPeer(" Ana"), { id: ana.id, name: "ana" })
      const view = ben.accessResource(ana.id, "cat.jpg")
      yield* fails("NoSuchGrant", view)
      yield* ben.requestResource(ana.id, "cat.jpg", 5)
      yield* ben.requestResource(ana.id, "cat.jpg", 10, "for\r\nmy mother")
      assert.deepStrictEqual(
        (yield* ana.inboxQueue).map(({ note, viewerName, views }) => [viewerName, views, note]),
        [["ben", 10, "for my mother"]]
      )
      yield* ana.grantResource(ben.id, "cat.jpg", 3)
      assert.isEmpty(yield* ben.pendingApproval)
      assert.deepStrictEqual(yield* view, { bytes: photo().bytes, remaining: 2, path: "direct" })
      assert.include(yield* fails("AlreadyGranted", ben.requestResource(ana.id, "cat.jpg", 1)), {
        remaining: 2
      })
      yield* ana.stop
      const both = yield* Effect.all([view, view], { concurrency: 2 })
      assert.deepStrictEqual(
        both.map(({ path, remaining }) => [path, remaining]),
        [
          ["local", 1],
          ["local", 0]
        ]
      )
      assert.deepStrictEqual(yield* (yield* Disk).list("ben/cache"), ["order"])
      yield* fails("Exhausted", view)
    })
)

it.effect("a denied request leaves the inbox, and its viewer sees it as denied", () =>
  story(function* () {
    const [ana, ben] = [yield* join("ana"), yield* join("ben")]
    yield* fails("NoSuchResource", ben.requestResource(ana.id, "cat.jpg", 1))
    yield* ana.publishInfo([photo()])
    yield* fails("NoSuchRequest", ana.grantResource(ben.id, "cat.jpg", 0))
    yield* ben.requestResource(ana.id, "cat.jpg", 1)
    yield* ana.grantResource(ben.id, "cat.jpg", 0)
    assert.isEmpty(yield* ana.inboxQueue)
    assert.strictEqual((yield* ben.pendingApproval)[0]?.state, "denied")
    yield* ana.publishInfo([])
    assert.isEmpty(yield* ben.pendingApproval)
    yield* fails("NoSuchResource", ben.accessResource(ana.id, "cat.jpg"))
  })
)

it.effect("an option that would be ignored is refused", () =>
  story(function* () {
    const { ana, ben, grant } = yield* granted(1)
    const date = DateTime.toDate(yield* inSeconds(60))
    yield* fails("InvalidPayload", ana.updatePermissions(grant, { revoked: true } as never))
    for (const options of [date, { expires: "1 hour" }])
      yield* fails("InvalidPayload", ana.grantResource(ben.id, "cat.jpg", 1, options as never))
    yield* fails("InvalidPayload", ana.publishInfo([], { keep: true } as never))
    const keepsAll = ana.publishInfo([], { keep: (async () => false) as never })
    assert.include(String(yield* Effect.exit(keepsAll)), "keep of publishInfo returned a promise")
    yield* ana.grantResource(ben.id, "cat.jpg", 1, { expires: date })
  })
)

long(it.effect.each([0, 15, 30, 60]))(
  "[PE1] [PE2] 20 nonces, each sent three times, get the 2 views left; the leader is killed after %i ms",
  (afterMs) =>
    story(
      function* () {
        const { ben, grant, used } = yield* granted(2)
        const nodes = (yield* Nodes) as ReadonlyArray<Address.Address>
        assert.strictEqual(
          (yield* ben.cloud(StatsService, undefined, { node: nodes[0]! })).role,
          "leader"
        )
        yield* until(20_000)
        const take = (number: number, node: Address.Address) => {
          const view = { grant, nonce: nonce(number) }
          return ben.cloud(TakeView, view, { node, timeout: "5 seconds" }).pipe(
            Effect.catchIf(isOpen, () =>
              Effect.retry(ben.cloud(TakeView, view), { while: isOpen })
            ),
            Effect.match({ onSuccess: (answer) => answer.used, onFailure: ({ _tag }) => _tag })
          )
        }
        const all = { concurrency: "unbounded" } as const
        const answers = yield* Effect.forEach(
          Array(20).keys(),
          (number) => Effect.forEach(nodes, (node) => take(number, node), all),
          all
        )
        assert.sameDeepMembers(
          answers.filter((three) => three.some((one) => one !== "Exhausted")),
          [
            [1, 1, 1],
            [2, 2, 2]
          ]
        )
        assert.strictEqual(yield* used, 2)
        assert.isAbove(
          Number(yield* Clock.monotonicTimeNanos) / 1e6,
          20_200,
          "the calls waited for a new leader"
        )
      },
      {
        nodes: 3,
        livenessPhase: "10 seconds",
        faults: [
          {
            kind: "crash",
            node: "n1",
            at: 20_000 + afterMs,
            downMs: 3000,
            afterTasks: 0,
            isSilent: false,
            losesDisk: false
          }
        ]
      }
    )
)

long(it.effect)(
  "[PE2] a viewer that lost the answer to its last view gets it after a restart",
  () =>
    story(function* () {
      const lost = new UnknownOutcome({ service: "TakeView", node: "n1" })
      const { ana, ben, used, view } = yield* granted(1, {
        ben: { swap: answering(TakeView, Effect.andThen(Effect.fail(lost))) }
      })
      yield* fails("UnknownOutcome", view)
      assert.strictEqual(yield* used, 1)
      yield* ben.stop
      yield* Effect.sleep("100 seconds")
      const again = (yield* join("ben")).accessResource(ana.id, "cat.jpg")
      assert.deepStrictEqual((yield* again).bytes, photo().bytes)
      yield* fails("Exhausted", again)
    })
)

it.effect(
  "[PE5] changes keep the used views, and a late copy of a change or a grant does nothing",
  () =>
    story(function* () {
      const copies: Array<Effect.Effect<unknown, any>> = []
      const swap = answering(CreateGrant, (answer) => (copies.push(answer), answer))
      const { ana, ben, grant, view } = yield* granted(3, { ana: { swap } })
      yield* Effect.andThen(view, view)
      yield* copies[0]!
      const raise = ana.cloud(ChangeGrant, { grant, changes: 0, views: 10 })
      assert.deepStrictEqual(yield* raise, yield* raise)
      assert.include(yield* ana.updatePermissions(grant, { views: 4 }), { used: 2, remaining: 2 })
      yield* fails("Conflict", raise)
      assert.include(yield* ana.updatePermissions(grant, { views: 1 }), {
        used: 2,
        limit: 2,
        state: "exhausted"
      })
      yield* fails("Exhausted", ana.updatePermissions(grant, { views: 5 }))
      const next = yield* ana.grantResource(ben.id, "cat.jpg", 1)
      yield* fails("Conflict", copies[0]!)
      assert.deepStrictEqual(
        (yield* ana.sharedImages).map(({ id }) => id),
        [next]
      )
    })
)

long(it.effect)(
  "[PE6] an exhausted, revoked, expired or replaced grant allows no view, and its share is deleted",
  () => {
    let database: Database["Service"]
    const count = (name: string) =>
      Effect.runSync(database.documents.count(`distri--${name}`, {}, { consistency: "local" }))
    return story(
      function* () {
        const { ana, ben, view } = yield* granted(1)
        const grant = ana.grantResource(ben.id, "cat.jpg", 5)
        const hasEnded = Effect.fnUntraced(function* (tag: "Exhausted" | "Revoked" | "Expired") {
          const [{ id, used }] = (yield* ana.sharedImages) as [GrantStatus]
          yield* fails(tag, view)
          yield* fails(tag, ben.cloud(TakeView, { grant: id, nonce: nonce(0) }))
          assert.deepStrictEqual([used, count("shares")], [1, 0])
        })
        yield* view
        yield* hasEnded("Exhausted")

        yield* grant
        yield* ana.updatePermissions(yield* Effect.tap(grant, view), { revoke: true })
        yield* hasEnded("Revoked")

        yield* fails(
          "Expired",
          ana.grantResource(ben.id, "cat.jpg", 5, { expires: yield* inSeconds(-5) })
        )
        const brief = yield* ana.grantResource(ben.id, "cat.jpg", 5, {
          expires: yield* inSeconds(5)
        })
        yield* ana.updatePermissions(brief, { expires: yield* inSeconds(10) })
        yield* Effect.delay(view, "7 seconds")
        yield* Effect.delay(hasEnded("Expired"), "5 seconds")
        yield* fails("Expired", ana.updatePermissions(brief, { expires: null }))

        assert.strictEqual(count("views"), 3)
        yield* Effect.sleep("2 minutes")
        assert.deepStrictEqual([count("views"), count("calls")], [0, 0])
      },
      {
        node: (node) =>
          Layer.provide(
            Layer.effectDiscard(Effect.map(Database, (own) => (database = own))),
            peerNode(node)
          )
      }
    )
  }
)

it.effect("a resource that was replaced or withdrawn costs no view", () =>
  story(function* () {
    const { ana, ben, used, view } = yield* granted(3)
    yield* view
    yield* ana.publishInfo([photo("cat.jpg", 200)])
    // Both with and without the old file in the cache.
    yield* Effect.replicateEffect(fails("ContentReplaced", view), 2)
    assert.strictEqual(yield* used, 1)
    yield* ben.requestResource(ana.id, "cat.jpg", 3)
    yield* ana.grantResource(ben.id, "cat.jpg", 3)
    assert.lengthOf((yield* view).bytes, 200)
    yield* ana.publishInfo([])
    yield* Effect.replicateEffect(fails("NoSuchResource", view), 2)
    assert.strictEqual(yield* used, 1)
  })
)

long(it.effect)(
  "[PE13] the stream of a list misses no change while all nodes restart in turn",
  () =>
    story(
      function* () {
        const { ana, grant, view } = yield* granted(100)
        const seen = yield* ana.sharedImagesChanges.pipe(
          Stream.map(show),
          Stream.take(32),
          Stream.runCollect,
          Effect.forkScoped
        )
        yield* Effect.replicateEffect(Effect.delay(view, "1 second"), 30)
        yield* ana.updatePermissions(grant, { revoke: true })
        assert.deepStrictEqual(yield* Fiber.join(seen), [
          [0],
          ...Array.from({ length: 30 }, (_, at) => 99 - at),
          0
        ])
      },
      {
        nodes: 3,
        livenessPhase: "10 seconds",
        faults: [1, 2, 3].map((n) => ({
          kind: "restart",
          node: `n${n}`,
          at: 8000 * n,
          downMs: 1000
        }))
      }
    )
)

it.effect("[PE16] requests, grants and views above their limits are refused", () =>
  story(
    function* () {
      const { ana, ben, view } = yield* granted(5)
      yield* ana.publishInfo([photo(), photo("a"), photo("b")])
      yield* Effect.replicateEffect(ben.requestResource(ana.id, "a", 1), 2)
      yield* fails("PeerLimitReached", ben.requestResource(ana.id, "b", 1))
      yield* fails("PeerLimitReached", ana.grantResource(ben.id, "a", 1))
      for (const views of [-1, 1.5, 1_000_001, Number.NaN]) {
        yield* fails("InvalidPayload", ana.grantResource(ben.id, "cat.jpg", views))
        yield* fails("InvalidPayload", ben.requestResource(ana.id, "a", views))
      }
      yield* view
      yield* fails("RateLimited", view)
      assert.strictEqual((yield* Effect.delay(view, "1 minute")).remaining, 3)
    },
    { limits: { requestsMax: 1, grantsMax: 1, viewsPerMinute: 1 } }
  )
)
