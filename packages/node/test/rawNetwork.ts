import type { Address } from "@distri/rpc/transport/Address"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import type * as net from "node:net"
import { RawNetwork } from "../../simulation/src/contract/transport/harness.ts"

/** Raw Node.js sockets, for sending invalid bytes. `cut` drops a socket without a clean close. */
export const rawNetworkBy = <S extends net.Socket>(
  connect: (address: Address) => Effect.Effect<S, never, Scope.Scope>,
  cut: (socket: S) => void
) =>
  Layer.succeed(
    RawNetwork,
    RawNetwork.of({
      connect: (address) =>
        Effect.map(connect(address), (socket) => ({
          write: (bytes) =>
            Effect.callback<void>((resume) => {
              socket.write(bytes, () => resume(Effect.void))
            }),
          end: Effect.sync(() => void socket.end()),
          cut: Effect.sync(() => cut(socket)),
          rest: Effect.callback<Uint8Array>((resume) => {
            const chunks: Array<Buffer> = []
            const done = () => resume(Effect.succeed(Buffer.concat(chunks)))
            socket.on("data", (chunk) => chunks.push(chunk))
            socket.once("end", done)
            socket.once("close", done)
          })
        }))
    })
  )
