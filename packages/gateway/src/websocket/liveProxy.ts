/**
 * Serves the live queries of a page over its WebSocket. To the page, the gateway is a node; to the nodes, the
 * page is one group. Of a subscription, only the query, the payload and the headers in
 * `forwardHeaders` count: never its user or its group.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import type * as LiveGroups from "@distri/core/client/live/LiveGroups"
import { Outbox } from "@distri/functions/live/Outbox"
import {
  LiveService,
  type Outcome,
  refusal,
  type Request,
  streamSubscriptionsMax,
  type Subscribe,
  type Sync
} from "@distri/functions/protocol/LiveService"
import { type Identity, PeerIdentity } from "@distri/rpc/request/Access"
import { InvalidPayload } from "@distri/rpc/request/InvalidPayload"
import { NotAuthorized, type RpcError, ServiceNotFound } from "@distri/rpc/request/RpcError"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import { CurrentRequest, redirect } from "@distri/rpc/request/RequestContext"
import type { User } from "../GatewayOptions.ts"
import { type Auth, untilRevoked } from "../auth.ts"
import type { ExposedQuery, Pages } from "../live/pages.ts"
import type { Forwarder } from "./databaseProxy.ts"
import type { Probes } from "./probes.ts"
import type { Subscribing } from "./subscribing.ts"

const subscriptionsMax = 256
/** Syncs that wait for the cloud. With more, the stream breaks, which answers all of them. */
const syncsMax = 256

const pageIsFull: Outcome = {
  ...refusal(
    new NotAuthorized({
      service: LiveService._tag,
      reason: `a page may have ${subscriptionsMax} live queries; end some, or join them into one query`
    })
  ),
  ended: true
}

/** Of one connection, which may open many streams. */
interface Usage {
  subscriptions: number
}

export const liveForwarder = (
  pages: Pages,
  auth: Auth,
  probes: Probes,
  subscribing: Subscribing
): Forwarder => {
  const usages = new WeakMap<Identity, Usage>()
  return {
    service: LiveService,
    forward: (requests: Stream.Stream<Request>, _user, _options, latestUser, headersOf) =>
      Effect.map(Effect.all([PeerIdentity, CurrentRequest]), ([connection, request]) => {
        const { party } = request
        const usage = usages.get(connection) ?? { subscriptions: 0 }
        usages.set(connection, usage)
        const judgeNow = ({ headers, payload, query }: Asked) =>
          judge(pages, auth, { payload, query, headers: headersOf(headers) }, latestUser(), party)
        const startSync = (sync: () => void) => probes.start(connection, sync)
        const turn = subscribing.turn(party!)
        const ask = () => subscribing.ask(party!)
        const page = { ask, headers: request.headers, judgeNow, startSync, turn }
        return Stream.unwrap(servePage(pages, usage, page, requests))
      })
  }
}

type Asked = Pick<Subscribe, "headers" | "payload" | "query">
type Judged = Result.Result<{ exposed: ExposedQuery; message: LiveGroups.Message }, RpcError>

/** Returns the subscription for the nodes, or the reason why this user may not have it. */
const judge = (
  { queries }: Pages,
  auth: Auth,
  { headers, payload, query: name }: Asked,
  user: User,
  party: string | undefined
): Judged => {
  const exposed = queries.get(name)
  if (exposed === undefined) return Result.fail(new ServiceNotFound({ service: name, offered: [] }))
  const decoded = jsonText(exposed.query.payloadSchema).decode(payload)
  if (Result.isFailure(decoded))
    return Result.fail(new InvalidPayload({ service: name, issue: decoded.failure }))
  const reason = auth.denialReason(user, { action: "call", name, payload: decoded.success })
  if (reason !== undefined) return Result.fail(new NotAuthorized({ service: name, reason }))
  const message = exposed.messageOf(decoded.success, user, headers, party)
  return message instanceof Error ? Result.fail(message) : Result.succeed({ exposed, message })
}

interface Connection {
  /** Comes before each request. */
  readonly ask: () => void
  /** Those of the request that has opened the stream. */
  readonly headers: Readonly<Record<string, string>> | undefined
  readonly judgeNow: (asked: Asked) => Judged
  readonly startSync: (sync: () => void) => void
  /** Comes before each new subscription. */
  readonly turn: Effect.Effect<void>
}

const servePage = Effect.fnUntraced(function* (
  pages: Pages,
  usage: Usage,
  { ask, headers, judgeNow, startSync, turn }: Connection,
  requests: Stream.Stream<Request>
) {
  const outbox = new Outbox(headers, pages.bases)
  const shown = { id: 0, version: 0 }
  const page = pages.open<readonly [id: number, ExposedQuery]>((changed, version) => {
    shown.version = version
    for (const { answer, owner } of changed) outbox.put(owner[0], owner[1].conform(answer), shown)
  })
  const open = new Map<number, { message: LiveGroups.Message; leave: () => void }>()
  let syncs = 0
  let lastToken = 0

  const unsubscribe = (id: number) => {
    open.get(id)?.leave()
    if (open.delete(id)) usage.subscriptions -= 1
    outbox.delete(id)
  }
  const subscribe = (sent: Subscribe) => {
    const { id } = sent
    unsubscribe(id)
    if (usage.subscriptions >= subscriptionsMax) return outbox.end(id, pageIsFull)
    const judged = judgeNow(sent)
    if (Result.isFailure(judged)) return outbox.end(id, refusal(judged.failure))
    const { exposed, message } = judged.success
    usage.subscriptions += 1
    open.set(id, { message, leave: page.subscribe(message, [id, exposed]) })
  }
  const onSynced = ({ group, token }: Sync) => {
    syncs -= 1
    // A later sync may have overtaken a probe, and has then answered it too.
    if (token < lastToken && group === shown.id) return
    shown.id = group
    lastToken = token
    outbox.acknowledge(shown, token)
  }
  const onRequest = Effect.fnUntraced(function* (request: Request) {
    ask()
    request.unsubscribe.forEach(unsubscribe)
    for (const sent of request.subscribe) yield* Effect.map(turn, () => subscribe(sent))
    const sync = request.sync.at(-1)
    if (sync !== undefined) {
      syncs += 1
      startSync(() => page.sync(() => onSynced(sync)))
    }
    const isFlooded = syncs > syncsMax || outbox.size > streamSubscriptionsMax
    if (isFlooded) return yield* redirect("the page asks faster than it is answered")
  })
  // The page then subscribes again, and keeps its results until it has all new ones.
  const recheck = Effect.suspend(() => {
    const isUnchanged = Array.from(open.values()).every(({ message }) => {
      const judged = judgeNow(message)
      return Result.isSuccess(judged) && judged.success.message.user === message.user
    })
    return isUnchanged ? Effect.void : redirect("the user or a permission has changed")
  })

  yield* Effect.addFinalizer(() => Effect.sync(() => open.forEach((_, id) => unsubscribe(id))))
  return yield* outbox.framesWhile(Stream.runForEach(requests, onRequest), untilRevoked(recheck))
})
