/** The clients that load the cloud, one of each release, each in a process of its own. */
import type { Address } from "@distri/rpc/transport/Address"
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import * as path from "node:path"
import * as ProgramProcess from "../../../harness/ProgramProcess.ts"
import type { Called, Order } from "./program/client.ts"
import type * as Release from "../../../harness/upgrade/Release.ts"
import type { Tally } from "../../../harness/upgrade/Tally.ts"

export interface Options {
  readonly addresses: ReadonlyArray<Address>
  readonly folder: string
  /** The timeout of a call, in seconds. */
  readonly timeout: number
  readonly releases: ReadonlyArray<Release.Release>
  readonly tally: Tally
}

type Message = Called | { readonly _tag: "Ready" | "Done" }

const start = Effect.fnUntraced(function* (
  { addresses, folder, tally, timeout }: Options,
  { environment, programs, side }: Release.Release
) {
  const answers = yield* Queue.unbounded<void>()
  const process = yield* ProgramProcess.start({
    file: path.join(programs, "client.ts"),
    args: [
      "--name",
      side,
      "--timeout",
      String(timeout),
      ...addresses.flatMap((address) => ["--node", address])
    ],
    logFile: path.join(folder, `${side}-client.log`),
    environment,
    onMessage: (message) => {
      const heard = message as Message
      if (heard._tag === "Called") tally.called(side, heard.kind, heard.ms, heard.failure)
      if (heard._tag === "Done") Queue.offerUnsafe(answers, undefined)
    }
  })
  const ended = Effect.map(process.ended, (how) =>
    tally.failed(`${side} client`, "process", `ended by itself (${how})`)
  )
  yield* Effect.forkScoped(ended)
  yield* Effect.raceFirst(process.ready, process.ended)
  return {
    order: (order: Order) =>
      Effect.andThen(process.send(order), Effect.raceFirst(Queue.take(answers), process.ended))
  }
})

/** Completes once every client is making calls. The clients run until the scope closes. */
export const make = Effect.fnUntraced(function* (options: Options) {
  const clients = yield* Effect.forEach(options.releases, (release) => start(options, release), {
    concurrency: "unbounded"
  })
  return {
    /** Ends when each client has done it. */
    order: (order: Order) =>
      Effect.forEach(clients, (client) => client.order(order), {
        concurrency: "unbounded",
        discard: true
      })
  }
})
