/**
 * Simulates the TCP handshake: one packet in each direction. Without a reply, the SYN is resent up to five
 * times. A running machine without a listener refuses the connection; a powered-off machine does not reply.
 */
import * as Address from "@distri/rpc/transport/Address"
import { DialFailed } from "@distri/rpc/transport/Transport"
import * as Effect from "effect/Effect"
import type * as Socket from "effect/socket/Socket"
import type { Endpoint, SimConnection } from "./SimConnection.ts"
import type { SimNet } from "./SimNet.ts"
import { simSocket } from "./simSocket.ts"

/** When each SYN is sent, measured from the start of the dial. */
const synTimesMs = [0, 1_000, 3_000, 7_000, 15_000, 31_000]
const packetBytes = 1

/** Never completes if no reply arrives, so the caller must add a timeout. */
export const dial = (
  net: SimNet,
  from: Endpoint,
  address: Address.Address
): Effect.Effect<Socket.Socket, DialFailed> =>
  Effect.callback((resume) => {
    const toHost = net.hostAt(Address.parts(address).host)
    if (toHost === undefined) return resume(failAsUnknownHost(address))
    const { kernel } = net
    const forward = net.link(from.host.name, toHost.name)
    const reverse = net.link(toHost.name, from.host.name)
    /** Created by the first SYN that reaches a listener. A resent SYN gets the same connection. */
    let connection: SimConnection | undefined
    let isFinished = false

    const sendReply = (makeResult: () => Effect.Effect<Socket.Socket, DialFailed>) => {
      if (reverse.isCut) return
      kernel.setTimer(net.process, reverse.drawDelayMs(kernel.nowMs, packetBytes), () =>
        from.process.deliver(() => {
          if (isFinished) return
          finish()
          resume(makeResult())
        })
      )
    }
    const onSyn = () => {
      if (toHost.isPoweredOff) return
      if (connection === undefined) {
        const listener = net.listeners.get(address)
        if (listener === undefined) return sendReply(() => failAsRefused(address))
        connection = net.connect(from, listener)
        const { server } = connection
        // The dial ended while this SYN was in flight, so the server gets a half-open connection.
        if (isFinished) connection.dropSilently(connection.client)
        listener.process.deliver(() => listener.onConnection(connection!, server))
      }
      const { client } = connection
      sendReply(() => Effect.succeed(simSocket(connection!, client)))
    }
    const synTimers = synTimesMs.map((afterMs) =>
      kernel.setTimer(net.process, afterMs, () => {
        if (!forward.isCut)
          kernel.setTimer(net.process, forward.drawDelayMs(kernel.nowMs, packetBytes), onSyn)
      })
    )
    const finish = () => {
      isFinished = true
      for (const timer of synTimers) kernel.cancel(timer)
    }
    // Runs if the caller interrupts the dial.
    return Effect.sync(() => {
      finish()
      if (connection !== undefined) connection.dropSilently(connection.client)
    })
  })

const failAsRefused = (address: Address.Address) =>
  Effect.fail(new DialFailed({ address, reason: "nothing listens there", isRefused: true }))

const failAsUnknownHost = (address: Address.Address) =>
  Effect.fail(new DialFailed({ address, reason: "no machine of this name is known" }))
