/**
 * Sends the requests that need a hash to all nodes in equal parts (FA25). `Placement` would leave them on the node in
 * the gateway's process, which also serves that gateway's pages.
 */
import { Client } from "@distri/core/Client"
import type { Address } from "@distri/rpc/transport/Address"
import type { AccountRequest } from "@distri/gateway/Accounts"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Stream from "effect/Stream"
import type { Settings } from "./settings.ts"

/** After these errors the request has not started, and any other node may serve it. */
const notStarted: ReadonlySet<string> = new Set([
  "CloudUnreachable",
  "Draining",
  "NotReady",
  "Overloaded",
  "ServiceNotFound"
])

export const make = ({ services: { Respond } }: Settings) => {
  /** The node of each request in flight. */
  const inFlight: Array<string> = []
  const countAt = (address: string) => inFlight.filter((each) => each === address).length

  let running = 0

  const spread = Effect.fnUntraced(function* (request: AccountRequest) {
    const { call, nodes } = yield* Client
    const views = Option.getOrUndefined(yield* Stream.runHead(nodes))?.values() ?? []
    const addresses = Array.from(views)
      .filter(({ info, status }) => status === "up" && info.state === "ready")
      .filter(({ info }) => info.services.some(({ name }) => name === Respond._tag))
      .map(({ info }) => info.address as Address)
    if (addresses.length < 2) return yield* call(Respond, request)
    const node = (yield* Random.shuffle(addresses)).reduce((best, each) =>
      countAt(each) < countAt(best) ? each : best
    )
    inFlight.push(node)
    return yield* call(Respond, request, { node }).pipe(
      Effect.catchIf(
        ({ _tag }) => notStarted.has(_tag),
        () => call(Respond, request)
      ),
      Effect.ensuring(Effect.sync(() => inFlight.splice(inFlight.indexOf(node), 1)))
    )
  })

  // A lone request goes where any other call does.
  return (request: AccountRequest) =>
    Effect.suspend(() =>
      running++ === 0 ? Client.use(({ call }) => call(Respond, request)) : spread(request)
    ).pipe(Effect.ensuring(Effect.sync(() => running--)))
}
