import { assert, it } from "@effect/vitest"
import {
  Address,
  type Connection,
  Peer,
  PeerIdentity,
  Service,
  StatsService,
  Transport
} from "@distri/core"
import { PeerTransport } from "@distri/core/peer/PeerPlatform"
import { AnswerPeer, ConnectPeer, FollowCalls } from "@distri/core/peer/Protocol"
import { reject } from "@distri/rpc/wire/Handshake"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { long } from "../../../harness/tags.ts"
import { joinRelay } from "../../../core/src/peer/device/rendezvous.ts"
import { answering, fails, granted, join, Nodes, photo, story, wiretap } from "./story.ts"

class Rude extends Schema.TaggedError<Rude>()("Rude", {}) {}
class Greet extends Service.make("Greet", {
  payload: Schema.String,
  success: Schema.String,
  error: Rude,
  callers: (caller) => (caller._tag === "Client" && caller.name === "eve" ? "not eve" : true)
}) {}
class SlowOnce extends Service.make("SlowOnce") {}
class SlowPure extends Service.make("SlowPure", { repeat: "pure" }) {}
const services = RpcGroup.make(Greet, SlowOnce, SlowPure)

const Handlers = services.toLayer({
  Greet: (text) =>
    Effect.flatMap(PeerIdentity, (caller) =>
      text === "" || caller._tag !== "Client"
        ? Effect.fail(new Rude())
        : Effect.succeed(`${text}, ${caller.name}`)
    ),
  SlowOnce: () => Effect.sleep("5 seconds"),
  SlowPure: () => Effect.sleep("5 seconds")
})

const serving = (name: string, options: Parameters<typeof join<never>>[1] = {}) =>
  Effect.provide(join(name, { ...options, services }), Handlers)

/** The connections to other peers that are open. */
const tracked = (open = new Set<Connection>()) => ({
  open,
  swap: wiretap((connection) =>
    Effect.acquireRelease(
      Effect.sync(() => (open.add(connection), connection)),
      () => Effect.sync(() => open.delete(connection))
    )
  )
})

const nowhere = { advertise: ["127.0.0.1:9"] }

long(it.effect.each([true, false]))(
  "peers call each other's services at once, and handlers know the caller; direct: %s",
  (direct) =>
    story(function* () {
      const [ana, ben, eve] = [
        yield* serving("ana", { direct }),
        yield* serving("ben"),
        yield* join("eve")
      ]
      const calls = [
        ana.call(ben.id, Greet, "hi"),
        ben.call(ana.id, Greet, "ho"),
        ana.call(ana.id, Greet, "me")
      ]
      assert.deepStrictEqual(yield* Effect.all(calls, { concurrency: 3 }), [
        "hi, ana",
        "ho, ben",
        "me, ana"
      ])
      yield* Effect.replicateEffect(calls[0]!, 600, { concurrency: "unbounded" })
      yield* fails("Rude", ben.call(ana.id, Greet, ""))
      yield* fails("NotAuthorized", eve.call(ana.id, Greet, "hi"))
      yield* fails("ServiceNotFound", ben.call(eve.id, Greet, "hi"))
      yield* fails(
        "DeadlineExceeded",
        ben.call(ana.id, SlowOnce, undefined, { timeout: "1 second" })
      )
    })
)

it.effect("after a broken connection only a call that may be repeated is sent again", () =>
  story(function* () {
    const { open, swap } = tracked()
    const [ana, ben] = [yield* serving("ana", { swap }), yield* join("ben")]
    const cutSoon = Effect.forkScoped(
      Effect.delay(
        Effect.suspend(() => Effect.forEach([...open], ({ cut }) => cut!)),
        "2 seconds"
      )
    )
    yield* Effect.andThen(cutSoon, fails("UnknownOutcome", ben.call(ana.id, SlowOnce, undefined)))
    yield* Effect.andThen(cutSoon, ben.call(ana.id, SlowPure, undefined))
    yield* Effect.andThen(cutSoon, Effect.delay(ben.call(ana.id, SlowOnce, undefined), "3 seconds"))
  })
)

it.effect.each([
  ["the owner", "direct", { ana: nowhere }],
  ["the viewer", "direct", { ben: nowhere }],
  ["either", "relayed", { ana: nowhere, ben: nowhere }]
] as const)("where %s cannot be dialled, the path is %s", ([, path, options]) =>
  story(function* () {
    assert.strictEqual((yield* (yield* granted(1, options)).view).path, path)
  })
)

long(it.effect)("the leader relays if the only other node has failed to", () =>
  story(
    function* () {
      yield* Effect.sleep("8 seconds")
      const ana = yield* serving("ana")
      const ben = yield* join("ben")
      const relayFor = (session: string, avoid?: Address.Address) =>
        Effect.map(
          ben.cloud(ConnectPeer, { session: session.repeat(32), to: ana.id, addresses: [], avoid }),
          ({ answer }) => answer!.relay
        )
      const first = yield* relayFor("a")
      assert.notStrictEqual(yield* relayFor("b", first), first)
    },
    { nodes: 2 }
  )
)

long(it.effect)("the leader is not asked to relay while another node is ready", () =>
  story(
    function* () {
      const relays = new Set<Address.Address>()
      const swap = answering(
        ConnectPeer,
        Effect.tap(({ answer }) => Effect.sync(() => relays.add(answer!.relay)))
      )
      yield* Effect.sleep("8 seconds")
      const ana = yield* serving("ana", { direct: false })
      for (const name of "bcdefghi") yield* (yield* join(name, { swap })).call(ana.id, Greet, "hi")
      const stats = yield* Effect.forEach(relays, (node) =>
        ana.cloud(StatsService, undefined, { node })
      )
      assert.deepStrictEqual(
        stats.map(({ role }) => role === "leader"),
        [false, false]
      )
    },
    { nodes: 3 }
  )
)

it.effect.each([true, false])(
  "[PT1] an impostor at the peer's address or behind the relay gets no byte; direct: %s",
  (direct) =>
    story(function* () {
      const heard: Array<Uint8Array> = []
      const eve = yield* (yield* join("eve")).as(PeerTransport)
      const overhear = wiretap((connection) =>
        Effect.as(
          Effect.ignore(Effect.map(connection.receive, (frames) => heard.push(...frames))),
          connection
        )
      )
      // The cloud identifies this process as Ana, as a malicious node could. To Ben it can present only Eve's
      // key.
      const ana = yield* serving("ana", {
        direct,
        swap: Layer.provide(overhear, Layer.succeed(PeerTransport, eve))
      })
      const { message } = yield* fails(
        "PeerUnreachable",
        (yield* join("ben")).call(ana.id, Greet, "secret")
      )
      assert.lengthOf(message.match(/identity mismatch/g)!, direct ? 2 : 1)
      assert.isEmpty(heard)
    })
)

it.effect(
  "[PE7] [PE12] a third peer that knows the session neither answers the call nor gets into its relay",
  () =>
    story(function* () {
      const [ana, ben, eve] = [yield* join("ana"), yield* join("ben"), yield* join("eve")]
      yield* ana.stop
      const call = {
        session: "1".repeat(32),
        to: ana.id,
        relay: Address.Address.make((yield* Nodes)[0]!),
        addresses: []
      }
      const intrude = Effect.gen(function* () {
        yield* eve.cloud(AnswerPeer, { session: call.session, addresses: [call.relay] })
        assert.deepStrictEqual((yield* eve.cloud(FollowCalls, {})).changes, [
          { kind: "list", items: [] }
        ])
        const enter = (peer: typeof ben) =>
          fails(
            "DialFailed",
            peer.as(Transport.use((cloud) => joinRelay(cloud, call.relay, call.session)))
          )
        const refusals = yield* Effect.all(
          [enter(ben), Effect.delay(enter(eve), 500), Effect.delay(enter(ben), 500)],
          { concurrency: 3 }
        )
        assert.deepStrictEqual(
          refusals.map(({ message }) => message.split(": ")[1]),
          [
            "the other peer did not come",
            "this peer has no such call",
            "this peer is in the call already"
          ]
        )
      })
      const [{ answer }] = yield* Effect.all(
        [ben.cloud(ConnectPeer, call), Effect.delay(intrude, 500)],
        { concurrency: 2 }
      )
      assert.isNull(answer)
    })
)

long(it.effect)("[PE16] a node limits a peer's relays and calls, and evicts an idle relay", () =>
  story(
    function* () {
      const [ana, ben, cyd] = yield* Effect.forEach(["ana", "ben", "cyd"], (name) =>
        serving(name, { direct: false })
      )
      const refusal = (from: typeof ana, to: typeof ana) =>
        Effect.map(
          fails("PeerUnreachable", from!.call(to!.id, Greet, "hi")),
          ({ message }) => message
        )
      for (const other of [cyd, ben]) yield* ana!.call(other!.id, Greet, "hi")
      yield* Effect.forkScoped(ana!.call(ben!.id, SlowOnce, undefined))
      assert.include(yield* refusal(ana, cyd), "relaysOfPeerMax")
      yield* fails("RateLimited", ana!.call(cyd!.id, Greet, "hi"))
      yield* ben!.call(ana!.id, Greet, "hi")
      assert.include(yield* refusal(cyd, ana), "relaysMax")
      yield* Effect.delay(ana!.call(cyd!.id, Greet, "hi"), "1 minute")
    },
    { limits: { relaysMax: 2, relaysOfPeerMax: 1, connectsPerMinute: 5 } }
  )
)

long(it.effect)("a node limits each peer's share of the pending calls", () =>
  story(function* () {
    const eve = yield* join("eve")
    const { token } = yield* eve.cloud(FollowCalls, {})
    yield* Effect.replicateEffect(Effect.forkScoped(eve.cloud(FollowCalls, { after: token })), 64)
    yield* fails("Overloaded", Effect.delay(eve.inboxQueue, "1 second"))
    yield* (yield* granted(1)).view
    yield* Effect.delay(eve.inboxQueue, "20 seconds")
  })
)

it.effect("an attempt that failed after its caller had left does not fail the next call", () =>
  story(function* () {
    const [ana, ben] = [yield* serving("ana"), yield* serving("ben")]
    yield* ana.stop
    yield* fails("DeadlineExceeded", ben.call(ana.id, Greet, "hi", { timeout: "2 seconds" }))
    yield* Effect.delay(serving("ana"), "5 seconds")
    yield* ben.call(ana.id, Greet, "hi")
  })
)

it.effect("a handler calls its caller back", () =>
  story(function* () {
    const ben = yield* serving("ben")
    const Back = Greet.toLayer((text) =>
      Effect.flatMap(Peer.self, ({ call }) => Effect.orDie(call(ben.id, Greet, text)))
    )
    const ana = yield* Effect.provide(join("ana", { services: RpcGroup.make(Greet) }), Back)
    assert.strictEqual(yield* ben.call(ana.id, Greet, "hi"), "hi, ana")
  })
)

it.effect("[PE9] a peer's rejection message cannot inject terminal control characters", () =>
  story(function* () {
    const swap = wiretap((connection) =>
      Effect.as(Effect.delay(reject(connection, { reason: "a\u001b[2J\nb" }), 100), connection)
    )
    const { view } = yield* granted(1, { ana: { direct: false, swap } })
    assert.include((yield* fails("PeerUnreachable", view)).message, "a [2J b")
  })
)

long(it.effect.each([true, false]))(
  "[PT3] a dial or a transfer that is interrupted leaves no connection; direct: %s",
  (direct) =>
    story(function* () {
      const { open, swap } = tracked()
      const { view } = yield* granted(
        9,
        { ana: { direct, swap }, ben: { swap: tracked(open).swap } },
        photo("cat.jpg", 16_000_000)
      )
      let most = 0
      for (const afterMs of [30, 60, 110]) {
        yield* fails("TimeoutError", Effect.timeout(view, afterMs))
        most = Math.max(most, open.size)
        yield* Effect.sleep("30 seconds")
        assert.strictEqual(open.size, 0)
      }
      assert.isAbove(most, 0)
    })
)
