import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Fingerprint from "../../src/rpc/codec/Fingerprint.ts"
import * as Service from "../../src/rpc/Service.ts"
import * as Wire from "../../src/rpc/Wire.ts"
import { type Connection, Transport } from "../../src/transport/Transport.ts"
import { Base, Echo, Length, startClient, startNode } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"

/** The hello of a process that supports only protocol 1, like the first release. */
const older = (frame: Uint8Array): Uint8Array => {
  if (frame[0] !== 0x7b) return frame
  const hello = JSON.parse(new TextDecoder().decode(frame)) as object
  return new TextEncoder().encode(JSON.stringify({ ...hello, protocol: { min: 1, max: 1 } }))
}

simulated(
  "[CL28] falls back to protocol 1 for the first release, and every kind of call works",
  () =>
    Effect.gen(function* () {
      const sent: Array<Uint8Array> = []
      const received: Array<Uint8Array> = []
      const transport = yield* Transport
      // Each side sees the other as the first release.
      const dial: Transport["Service"]["dial"] = (to) =>
        Effect.map(transport.dial(to), ({ close, receive, remote, send }): Connection => ({
          remote,
          close,
          receive: Effect.map(receive, ([first, ...rest]) => {
            received.push(first, ...rest)
            return [older(first), ...rest]
          }),
          send: (head, body) => {
            sent.push(head)
            return send(older(head), body)
          }
        }))
      yield* startNode(7401)
      const client = yield* Effect.provideService(
        startClient([7401]),
        Transport,
        Transport.of({ ...transport, dial })
      )
      assert.deepStrictEqual(yield* client.call(Length, { text: "four" }), { length: 4 })
      assert.deepInclude(yield* Effect.flip(client.call(Length, { text: "" })), { why: "empty" })
      const Changed = Service.make("Length", { payload: Schema.Boolean })
      assert.deepInclude(yield* Effect.flip(client.call(Changed, true)), {
        _tag: "VersionMismatch",
        ours: Fingerprint.of(Changed),
        theirs: Fingerprint.of(Length)
      })
      const large = new Uint8Array(1_000_000).fill(7)
      assert.deepStrictEqual(yield* client.call(Echo, large), large)
      const heads = Wire.headCodecOf(1)
      const read = (frame: Uint8Array) => Result.getOrThrow(Wire.decode(heads, frame))
      const requests = sent.filter((frame) => frame[0] === 1).map(read)
      const modes = requests.map((one) => one._tag === "Request" && one.head.target.mode)
      assert.deepStrictEqual([...new Set(modes)], ["typed"])
      // The first release closes the connection if a Reply frame lacks the first chunk.
      const replies = received.filter((frame) => frame[0] === 4).map(read)
      const parts = replies.map((one) => one._tag === "Reply" && one.body.length)
      assert.strictEqual(parts.at(-1), Wire.chunkBytes)
    }).pipe(Effect.scoped, Effect.provide(Base))
)
