import { assert, describe, it } from "@effect/vitest"
import { type Connection, defaultPeerLimits, DialFailed, Transport } from "@distri/core"
import * as Address from "@distri/rpc/transport/Address"
import { FrameMaxBytes } from "@distri/rpc/transport/TransportLimits"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as tls from "node:tls"
import { forward } from "../../../core/src/peer/cloud/relay.ts"
import { readTextFrame } from "../../../core/src/peer/device/rendezvous.ts"
import {
  pair,
  pattern,
  start,
  type Test
} from "../../../simulation/src/contract/transport/harness.ts"
import { ends } from "../../../simulation/src/contract/transport/ends.ts"
import { frames } from "../../../simulation/src/contract/transport/frames.ts"
import { limits } from "../../../simulation/src/contract/transport/limits.ts"
import * as Credentials from "../../src/credentials.ts"
import * as PeerTransport from "../../src/peerTransport.ts"
import { KeyFile, TcpTransport } from "../../src/index.ts"
import { rawNetworkBy } from "../rawNetwork.ts"
import { cloudKeyOf, newSecret, tagOf } from "../../../harness/peer/cloud.ts"
import { long } from "../../../harness/tags.ts"

const secret = newSecret()
const credentialsOf = (name: string, of = secret) =>
  cloudKeyOf(of).pipe(
    Effect.flatMap((key) => KeyFile.makeClient(name, key)),
    Effect.flatMap((text) => KeyFile.read(text, "the test")),
    Effect.map(Credentials.make),
    Effect.runSync
  )
const ana = credentialsOf("ana")

const rawTls = (where: tls.ConnectionOptions) =>
  Effect.acquireRelease(
    Effect.callback<tls.TLSSocket>((resume) => {
      const options = {
        ...where,
        allowHalfOpen: true,
        secureContext: ana.context,
        checkServerIdentity: () => undefined
      }
      const socket = tls
        .connect(options, () => resume(Effect.succeed(socket)))
        .on("error", () => {})
    }),
    (socket) => Effect.sync(() => socket.destroy())
  )

const Direct = Layer.merge(
  Layer.effect(
    Transport,
    Effect.map(
      PeerTransport.make(() => ana),
      (peers) => ({ ...peers, isProven: true })
    )
  ),
  rawNetworkBy(
    (address) => rawTls(Address.parts(address)),
    (socket) => void socket.destroy()
  )
)

/** Each connection is a tunnel inside one of TCP, whose own frames may have any size. */
const Tunnels = Layer.effectContext(
  Effect.gen(function* () {
    const { tunnel } = yield* PeerTransport.make(() => ana)
    const Carriers = Layer.provide(TcpTransport.layer, Layer.succeed(FrameMaxBytes, 1024 * 1024))
    const carriers = Context.get(yield* Layer.build(Carriers), Transport)
    const transport = Transport.of({
      dial: (address) =>
        Effect.flatMap(carriers.dial(address), (carrier) =>
          Effect.mapError(
            tunnel(carrier, "caller"),
            ({ detail }) => new DialFailed({ address, reason: detail })
          )
        ),
      listen: (wanted) =>
        Effect.map(carriers.listen(wanted), ({ address, run }) => ({
          address,
          run: (handler) =>
            run((carrier) =>
              Effect.scopedWith((scope) =>
                Effect.flatMap(Scope.provide(tunnel(carrier, "callee"), scope), handler)
              )
            )
        }))
    })
    const raw = rawNetworkBy(
      (address) =>
        carriers.dial(address).pipe(
          Effect.flatMap(PeerTransport.toDuplex),
          Effect.flatMap((socket) => rawTls({ socket })),
          Effect.orDie
        ),
      (socket) => void socket.destroy()
    )
    return Context.add(yield* Layer.build(raw), Transport, transport)
  })
)

// TR7 to TR11 are about listeners. That of a peer is the one of `TlsTransport`, and a tunnel has none.
describe.each([
  ["direct", Direct],
  ["in a tunnel", Tunnels]
])("[PT2] a connection of peers, %s", (_, transport) => {
  const test: Test = (title, body, own = Layer.empty) => {
    if (!title.startsWith("[TR9]"))
      long(it.effect)(title, () => Effect.provide(body, Layer.provide(transport, own)))
  }
  for (const laws of [frames, limits, ends]) laws(test)
})

describe("[PE12] a relay", () => {
  /** Both ends of a tunnel whose frames from the caller pass through `tamper`. */
  const relayed = Effect.fnUntraced(function* (
    callee: Credentials.Credentials,
    tamper: (frame: Uint8Array) => void
  ) {
    const [[left, one], [right, other]] = [yield* pair, yield* pair]
    const receive = Effect.tap(one.receive, (frames) => Effect.sync(() => frames.forEach(tamper)))
    yield* start(
      Effect.andThen(
        forward({ ...one, receive }, other, defaultPeerLimits),
        Effect.all([one.cut!, other.cut!])
      )
    )
    const end = Effect.fnUntraced(function* (
      own: Credentials.Credentials,
      carrier: Connection,
      side: "caller" | "callee"
    ) {
      const { tunnel } = yield* PeerTransport.make(() => own)
      return yield* tunnel((yield* readTextFrame(carrier))[1], side)
    })
    return yield* Effect.all([end(ana, left, "caller"), end(callee, right, "callee")], {
      concurrency: 2
    })
  }, Effect.provide(TcpTransport.layer))

  it.live("reads nothing of what it passes on, and ends the connection by altering it", () =>
    Effect.gen(function* () {
      const seen: Array<Uint8Array> = []
      let alters = false
      const [caller, callee] = yield* relayed(credentialsOf("ben"), (frame) => {
        seen.push(Buffer.from(frame))
        if (alters) frame[frame.length - 20]! ^= 1
      })
      assert.include(caller.proof!, { _tag: "Client", name: "ben" })
      assert.include(callee.proof!, { _tag: "Client", name: "ana" })
      yield* caller.send(pattern(1000))
      assert.strictEqual((yield* callee.receive)[0].length, 1000)
      assert.isFalse(Buffer.concat(seen).includes(Buffer.from(pattern(1000).subarray(0, 16))))
      alters = true
      yield* caller.send(pattern(1000))
      assert.strictEqual(yield* tagOf(callee.receive), "ConnectionLost")
    })
  )

  it.live("cannot put a key of another cloud at the other end", () =>
    Effect.gen(function* () {
      assert.strictEqual(
        yield* tagOf(relayed(credentialsOf("ben", newSecret()), () => {})),
        "ConnectionLost"
      )
    })
  )
})
