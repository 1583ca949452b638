import type { Client } from "@distri/core/client/Client"
import {
  LiveService,
  type Request as LiveRequest,
  type Subscribe
} from "@distri/core/functions/LiveService"
import { jsonText } from "@distri/core/rpc/codec/jsonText"
import { redirect } from "@distri/core/rpc/RequestContext"
import * as Service from "@distri/core/rpc/Service"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import { contextFor, untilRevoked } from "../auth.ts"
import type { Settings } from "../settings.ts"
import type { Forwarder } from "./databaseProxy.ts"

/**
 * Forwards the stream of a page's live queries, after authorizing each subscription and setting its user.
 * If the user or a permission changes, the stream breaks, and the page subscribes again.
 */
export const liveForwarder = (
  client: Client["Service"],
  { auth, queries }: Settings
): Forwarder => ({
  service: LiveService,
  forward: (requests: Stream.Stream<LiveRequest>, _user, _options, latestUser) => {
    const open = new Map<number, readonly [sent: Subscribe, forwarded: string]>()
    const judge = ({ id, payload, query: name }: Subscribe): Subscribe => {
      const message = { id, query: name, payload }
      const query = queries.find(({ _tag }) => _tag === name)
      if (query === undefined) return { ...message, denied: "the gateway has no such query" }
      const decoded = jsonText(query.payloadSchema).decode(payload)
      if (Result.isFailure(decoded)) return { ...message, denied: decoded.failure }
      const user = latestUser()
      const denied = auth.denialReason(user, { action: "call", name, payload: decoded.success })
      const definition = contextFor(query, user) && Service.optionsOf(query).user
      if (denied !== undefined || definition === undefined) return { ...message, denied }
      return { ...message, user: Result.getOrThrow(jsonText(definition.schema).encode(user)) }
    }
    const forwardRequest = ({ subscribe, unsubscribe }: LiveRequest): LiveRequest => {
      for (const id of unsubscribe) open.delete(id)
      const judged = subscribe.map((sent) => {
        if (open.size >= subscriptionsMax)
          return { ...sent, denied: `a page may have ${subscriptionsMax} live queries` }
        const forwarded = judge(sent)
        open.set(sent.id, [sent, JSON.stringify(forwarded)])
        return forwarded
      })
      return { subscribe: judged, unsubscribe }
    }
    const recheck = Effect.suspend(() =>
      [...open.values()].every(([sent, forwarded]) => JSON.stringify(judge(sent)) === forwarded)
        ? Effect.void
        : redirect("the user or a permission has changed")
    )
    return Effect.succeed(
      client.stream(LiveService, Stream.map(requests, forwardRequest), { timeout: Infinity }).pipe(
        Stream.interruptWhen(untilRevoked(recheck)),
        Stream.catch(({ message }) => Stream.fromEffect(redirect(message)))
      )
    )
  }
})

const subscriptionsMax = 256
