/**
 * Simulates the TCP handshake: one packet in each direction, retried with exponential backoff until a reply
 * arrives. A running machine without a listener refuses the connection; a powered-off machine does not reply.
 */
import * as Address from "@distri/core/transport/Address"
import { DialFailed } from "@distri/core/transport/Transport"
import * as Effect from "effect/Effect"
import type * as Socket from "effect/socket/Socket"
import type { Endpoint, SimConnection } from "./SimConnection.ts"
import type { SimNet } from "./SimNet.ts"
import { simSocket } from "./simSocket.ts"

const triesAtMs = [0, 1_000, 3_000, 7_000, 15_000, 31_000]

/** Never completes if no reply arrives, so the caller must add a timeout. */
export const dial = (
  net: SimNet,
  from: Endpoint,
  address: Address.Address
): Effect.Effect<Socket.Socket, DialFailed> =>
  Effect.callback((resume) => {
    const to = net.hostAt(Address.parts(address).host)
    if (to === undefined) {
      return resume(failed(address, "no machine of this name is known"))
    }
    const { kernel } = net
    const forward = net.link(from.host.name, to.name)
    const reverse = net.link(to.name, from.host.name)
    let connection: SimConnection | undefined
    let isFinished = false

    const answer = (result: () => Effect.Effect<Socket.Socket, DialFailed>) => {
      if (reverse.isCut) return
      kernel.setTimer(net.process, reverse.delayMs(kernel.nowMs, 1), () =>
        from.process.deliver(() => {
          if (isFinished) return
          finish()
          resume(result())
        })
      )
    }
    const arrive = () => {
      if (to.isPoweredOff) return
      if (connection === undefined) {
        const listening = net.listening.get(address)
        if (listening === undefined) return answer(() => refused(address))
        connection = net.connect(from, listening)
        const { right } = connection
        if (isFinished) connection.lose(connection.left)
        listening.process.deliver(() => listening.onConnection(connection!, right))
      }
      const { left } = connection
      answer(() => Effect.succeed(simSocket(connection!, left)))
    }
    const tries = triesAtMs.map((afterMs) =>
      kernel.setTimer(net.process, afterMs, () => {
        if (!forward.isCut) kernel.setTimer(net.process, forward.delayMs(kernel.nowMs, 1), arrive)
      })
    )
    const finish = () => {
      isFinished = true
      for (const one of tries) kernel.cancel(one)
    }
    return Effect.sync(() => {
      finish()
      if (connection !== undefined) connection.lose(connection.left)
    })
  })

const refused = (address: Address.Address) =>
  Effect.fail(new DialFailed({ address, reason: "nothing listens there", isRefused: true }))

const failed = (address: Address.Address, reason: string) =>
  Effect.fail(new DialFailed({ address, reason }))
