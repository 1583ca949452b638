/**
 * What the pages of a gateway share for their live queries, over Server-Sent Events and WebSocket alike.
 *
 * Each page is one group on a few streams to the nodes, so a node sends a shared result once for each stream.
 * The gateway sets the user of every subscription (FN11).
 */
import { Client } from "@distri/core/Client"
import * as LiveGroups from "@distri/core/client/live/LiveGroups"
import { spreader } from "@distri/core/client/live/LiveSpreading"
import { PatchBases } from "@distri/functions/live/PatchBases"
import type { Outcome } from "@distri/functions/protocol/LiveService"
import type * as Query from "@distri/functions/Query"
import * as Party from "@distri/rpc/request/Party"
import * as Effect from "effect/Effect"
import type { User } from "../GatewayOptions.ts"
import { contextFor, type Forwarded } from "../auth.ts"
import type { Settings } from "../settings.ts"
import { makeConform } from "./results.ts"

export interface ExposedQuery {
  readonly query: Query.Any
  /** The subscription for the nodes. It has nothing from the page but the decoded payload, and `headers`. */
  readonly messageOf: (
    payload: unknown,
    user: User,
    headers: Forwarded,
    party: string | undefined
  ) => ReturnType<typeof LiveGroups.messageOf>
  readonly conform: (answer: LiveGroups.Answer) => Outcome
}

export interface Pages {
  readonly bases: PatchBases
  readonly open: LiveGroups.OpenGroup
  readonly queries: ReadonlyMap<string, ExposedQuery>
  readonly forwardHeaders: Settings["forwardHeaders"]
}

export const make = Effect.fnUntraced(function* ({
  forwardHeaders,
  patchBasesBytesMax,
  queries
}: Settings) {
  const pages: Pages = {
    bases: new PatchBases(() => patchBasesBytesMax),
    open: yield* LiveGroups.make(yield* Client, { spread: true, spreader }),
    forwardHeaders,
    queries: new Map(queries.map((query) => [query._tag, expose(query)]))
  }
  return pages
})

const expose = (query: Query.Any): ExposedQuery => ({
  query,
  messageOf: (payload, user, headers, party) => {
    const message = LiveGroups.messageOf(query, payload, contextFor(query, user, headers))
    if (message instanceof Error || message.user !== undefined || party === undefined)
      return message
    return { ...message, headers: { ...message.headers, [Party.header]: party } }
  },
  conform: makeConform(query)
})
