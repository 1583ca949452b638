/** The heads of protocol 1, the only one of the first release: the `SchemaBinary` of their schemas. A wire format. */
import * as Schema from "effect/Schema"
import { invariant } from "../../../invariant.ts"
import type * as Head from "../../Head.ts"
import { binaryCodec, getOrThrowMalformed } from "../binaryCodec.ts"
import * as Bytes from "../headBytes.ts"

export const makeProtocol1 = (
  RequestHead: typeof Head.RequestHead,
  ReplyHead: typeof Head.ReplyHead
): Head.HeadCodec => {
  // Protocol 1 has the target's fields at the top level, and omits an undefined idempotency key.
  const { idempotencyKey: Key, target: Target, ...otherRequestFields } = RequestHead.fields
  const requestV1 = binaryCodec(
    Schema.Struct({
      ...Target.fields,
      ...otherRequestFields,
      mode: Schema.Literals(["typed", "bytes"]),
      idempotencyKey: Schema.optionalKey(Key.members[0])
    })
  )
  const replyV1 = binaryCodec(ReplyHead)

  return {
    writeRequest: (position, { idempotencyKey, target, ...rest }) => {
      const { fingerprint, mode, params, service } = target
      invariant(mode === "typed" || mode === "bytes", "WI5: protocol 1 has two forms of bodies")
      return Bytes.writeBytes(
        position,
        requestV1.encode({
          service,
          mode,
          ...(params !== undefined && { params }),
          ...(fingerprint !== undefined && { fingerprint }),
          ...(idempotencyKey !== undefined && { idempotencyKey }),
          ...rest
        })
      )
    },
    readRequest: () => {
      const head = getOrThrowMalformed(requestV1.decode(Bytes.remaining()))
      const { idempotencyKey, log, remainingMs, seen, size, ...target } = head
      return { target, size, remainingMs, log, seen, idempotencyKey }
    },
    writeReply: (position, head) => Bytes.writeBytes(position, replyV1.encode(head)),
    readReply: () => getOrThrowMalformed(replyV1.decode(Bytes.remaining())),
    hasFirstChunkInReply: true
  }
}
