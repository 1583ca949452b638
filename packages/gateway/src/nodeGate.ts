/**
 * What the gate of the nodes says to this gateway (AC8). The gateway's own definition of a collection may lack the
 * rules, and a deploy of the nodes may add them while it runs.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import type { Client } from "@distri/core/Client"
import { GateService } from "@distri/core/cloud/GateService"
import { StatsService } from "@distri/features/monitoring/StatsService"
import { offers } from "@distri/rpc/wire/UpdateInfo"
import type { Auth } from "./auth.ts"

export type NodeGate = Effect.Success<ReturnType<typeof make>>

const withoutGate = { isClosed: false, refused: [] }

export const make = Effect.fnUntraced(function* (
  { call, nodes }: Client["Service"],
  collections: ReadonlyArray<string>
) {
  let answer: typeof GateService.successSchema.Type | undefined
  const views = Effect.map(Stream.runHead(nodes), (all) => [...Option.getOrThrow(all).values()])
  const renew = Effect.gen(function* () {
    const isOffered = (yield* views).some(({ info }) => offers(info, GateService))
    answer = isOffered
      ? yield* call(GateService, { collections }, { timeout: "2 seconds" })
      : withoutGate
  }).pipe(
    // During an outage the last answer holds.
    Effect.catch((error) => (answer === undefined ? Effect.fail(error) : Effect.void)),
    Effect.uninterruptible
  )
  const renewed = yield* Effect.cachedWithTTL(renew, (exit) =>
    exit._tag === "Success" ? "5 seconds" : 0
  )
  const knowsNodes = Effect.suspend(() =>
    answer ? Effect.succeed(true) : Effect.map(views, ({ length }) => length > 0)
  )
  return {
    /** Renews what `refuses` knows, if that is older than a few seconds. */
    ask: Effect.flatMap(knowsNodes, (knows) =>
      // A node sends the reports of all nodes before its first reply.
      knows ? renewed : Effect.andThen(call(StatsService, undefined), renewed)
    ),
    refuses: (collection: string) => answer?.refused.includes(collection) ?? true,
    /** False for a gateway that has never reached a node. */
    isClosed: Effect.flatMap(knowsNodes, (knows) =>
      knows ? Effect.map(renewed, () => answer!.isClosed) : Effect.succeed(false)
    )
  }
})

/** `auth`, which also denies what the gate refuses. */
export const guarding = (gate: NodeGate, auth: Auth): Auth => ({
  ...auth,
  askGate: gate.ask,
  denialReason: (user, permission) =>
    (permission.action === "read" || permission.action === "write") && gate.refuses(permission.name)
      ? `the gateway cannot serve ${permission.name}, since that would skip its rules; expose a query or a mutation instead, or list it on the nodes with open: true`
      : auth.denialReason(user, permission)
})
