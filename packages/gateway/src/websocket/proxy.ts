/** The WebSocket's RPC handlers. Each authorizes its request, and forwards it with the gateway's `Client`. */
import * as Channel from "effect/Channel"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Stream from "effect/Stream"
import { hash } from "node:crypto"
import { ServiceError } from "@distri/rpc/calls/CallError"
import { Client } from "@distri/core/Client"
import { definitionOf } from "@distri/functions/protocol/PresenceService"
import { PeerIdentity } from "@distri/rpc/request/Access"
import {
  DeadlineExceeded,
  NotAuthorized,
  ServiceNotFound,
  TooManyCalls
} from "@distri/rpc/request/RpcError"
import { InvalidPayload } from "@distri/rpc/request/InvalidPayload"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import * as Parts from "@distri/rpc/codec/values/Parts"
import { WrappedRpcError } from "@distri/rpc/server/serverCodecs"
import { failStreamWhen } from "@distri/rpc/server/failStreamWhen"
import * as GeneratedKey from "@distri/rpc/request/GeneratedKey"
import * as Position from "@distri/rpc/request/Position"
import { CurrentRequest, redirect, timeLeft } from "@distri/rpc/request/RequestContext"
import * as Service from "@distri/rpc/service/Service"
import {
  contextFor,
  type Forwarded,
  keyIssue,
  scopedKey,
  selectHeaders,
  untilRevoked
} from "../auth.ts"
import { isCallError } from "../callErrors.ts"
import type { Problem } from "../http/problem.ts"
import type { Pages } from "../live/pages.ts"
import type { Settings } from "../settings.ts"
import { databaseForwarders, type Forwarder } from "./databaseProxy.ts"
import { liveForwarder } from "./liveProxy.ts"
import type { Login } from "./login.ts"
import * as Probes from "./probes.ts"
import * as Subscribing from "./subscribing.ts"
import { claimFromHeaders } from "./wire.ts"

/** `logins` is keyed by a connection's id, which is the name in its `PeerIdentity`. */
export const make = Effect.fnUntraced(function* (
  settings: Settings,
  pages: Pages,
  logins: ReadonlyMap<string, Login>
) {
  const client = yield* Client
  const probes = yield* Probes.make
  const live = liveForwarder(pages, settings.auth, probes, yield* Subscribing.make)
  const forwarders = [
    ...settings.services.map((service) => serviceForwarder(client, settings, service)),
    ...(settings.queries.length > 0 ? [live] : []),
    ...databaseForwarders(client, settings)
  ]
  const toHandler = ({ forward, service }: Forwarder) => {
    const isOpenEnded =
      Service.optionsOf(service).waits || Parts.of(service).streamKind !== undefined
    const forwardAs = Effect.fnUntraced(function* (login: Login, payload: never) {
      yield* checkClaim(login, service._tag)
      const { headers, user } = login
      const { isKeyGenerated, sent } = yield* CurrentRequest
      const sentKey = sent?.key
      const options = {
        timeout: yield* timeLeft,
        ...(sentKey && { idempotencyKey: scopedKey(user, sentKey) })
      }
      // The access check of an open stream is repeated, for the user of the latest authentication.
      const latestUser = () => login.user
      // A proxy may have set the headers of the connection, so the page cannot replace them.
      const headersOf = (claimed: Forwarded) =>
        selectHeaders(settings.forwardHeaders, headers, claimed)
      const call = forward(payload, user, options, latestUser, headersOf)
      const forwarded = isKeyGenerated
        ? Effect.provideService(call, GeneratedKey.Derived, options.idempotencyKey)
        : call
      return yield* (isOpenEnded ? whileLoggedIn : toItsEnd)(login, forwarded)
    })
    const handler = Effect.fnUntraced(function* (payload: never) {
      const connection = yield* PeerIdentity
      const login = logins.get((connection as { readonly name: string }).name)!
      const position = Position.fromHeaders((yield* CurrentRequest).headers)
      const onEnd = Effect.sync(() => probes.onCall(connection))
      const call = Effect.ensuring(forwardAs(login, payload), onEnd)
      return yield* position === undefined ? call : login.inOrder(position, call)
    }, Effect.catch(relayError))
    return [service._tag, handler]
  }
  // The nodes enforce a service's own `callers`, `always`, `concurrency`, `user`, `limit` and middleware, so
  // the gateway overrides them. A user that a page has put into its request is ignored (FN11).
  const group = RpcGroup.make(
    ...forwarders.map(({ service }) =>
      withoutMiddleware(service).annotate(Service.OptionsAnnotation, {
        ...Service.optionsOf(service),
        callers: "clients",
        always: false,
        user: undefined,
        limit: undefined,
        concurrency: settings.limits.requestsMax
      })
    )
  )
  return { group, handlers: group.toLayer(Object.fromEntries(forwarders.map(toHandler)) as never) }
})

const loginEnded = "the login of this connection has ended"

const checkClaim = Effect.fnUntraced(function* (login: Login, service: string) {
  yield* login.checked.await
  // The page sends the request again, on a new connection with its current credentials.
  if (login.ended.isOpen()) return yield* redirect(loginEnded)
  const claim = claimFromHeaders((yield* CurrentRequest).headers)
  const refuse = ({ detail, headers, status }: Problem) =>
    status === 429
      ? new TooManyCalls({ service, retryAfterMs: Number(headers["retry-after"] ?? 1) * 1000 })
      : redirect(detail)
  if (yield* login.owns(claim).pipe(Effect.catch(refuse))) return
  const reason =
    "the login has changed or expired since this call was made; make it again as the right user"
  return yield* new NotAuthorized({ service, reason })
})

/** The nodes store `page`. Who could read it there and send it here could stop the mutations of that page. */
const withPosition = (headers: Forwarded, position: Position.Position | undefined): Forwarded =>
  position === undefined
    ? headers
    : {
        ...headers,
        ...Position.toHeaders({ ...position, page: hash("sha256", position.page, "base64url") })
      }

/** A call has a deadline, so it may outlast its login. */
const toItsEnd = (login: Login, call: Effect.Effect<unknown, unknown>) => {
  login.runningCalls++
  return Effect.ensuring(
    call,
    Effect.sync(() => login.runningCalls--)
  )
}

/** For a stream in either direction, or a long poll. */
const whileLoggedIn = ({ ended }: Login, call: Effect.Effect<unknown, unknown>) => {
  const failAtEnd = Effect.andThen(ended.await, redirect(loginEnded, { started: true }))
  return Effect.tap(Effect.raceFirst(call, failAtEnd), (result) =>
    Stream.isStream(result) ? failStreamWhen(failAtEnd) : Effect.void
  )
}

/** Keeps the errors of the middleware, and so the service's fingerprint. */
const withoutMiddleware = (service: Service.Any) =>
  (service.middlewares.size === 0
    ? service
    : Rpc.make(service._tag, {
        payload: service.payloadSchema,
        success: service.successSchema,
        error: Parts.errorWithMiddleware(service)
      })) as unknown as Rpc.Rpc<string>

const serviceForwarder = (
  client: Client["Service"],
  { auth }: Settings,
  service: Service.Any
): Forwarder => ({
  service,
  forward: Effect.fnUntraced(function* (payload, user, options, latestUser, headersOf) {
    const authorize = Effect.suspend(() => {
      const reason = auth.denialReason(latestUser(), {
        action: "call",
        name: service._tag,
        payload
      })
      return reason === undefined
        ? Effect.void
        : Effect.fail(new NotAuthorized({ service: service._tag, reason }))
    })
    yield* authorize
    const { headers: claimed, sent } = yield* CurrentRequest
    const issue = keyIssue(service, user, sent?.key)
    if (issue !== undefined) return yield* new InvalidPayload({ service: service._tag, issue })
    const headers = withPosition(headersOf(claimed), Position.fromHeaders(claimed))
    const context = contextFor(service, user, headers)
    const { streamKind, output: outputItemSchema } = Parts.of(service)
    if (streamKind === undefined)
      return yield* Effect.provideContext(client.call(service, payload, options), context)
    // The caller enforces the idle timeout of its stream.
    const noTimeout = { ...options, timeout: Infinity }
    const failOnRevocation = untilRevoked(
      Effect.suspend(() => (isOutdated(service, user, latestUser()) ? userChanged : authorize))
    )
    const streamsInputOnly = outputItemSchema === undefined
    if (streamsInputOnly)
      return yield* Effect.raceFirst(
        Effect.provideContext(client.call(service, payload, noTimeout), context),
        failOnRevocation
      )
    yield* failStreamWhen(failOnRevocation.pipe(Effect.catch(relayError)))
    return client.stream(service as Service.AnyStreaming, payload, noTimeout).pipe(
      provideOnce(context),
      Stream.catch((error) => Stream.fromEffect(relayError(error)))
    )
  })
})

/** `Stream.provideContext` copies the fiber's whole context for each item, and keeps the copy until the next. */
const provideOnce =
  (context: Context.Context<never>) =>
  <A, E>(stream: Stream.Stream<A, E>): Stream.Stream<A, E> =>
    Stream.fromChannel(
      Channel.fromTransform(
        Effect.fnUntraced(function* (upstream, scope) {
          const merged = Context.merge(yield* Effect.context<never>(), context)
          const start = Channel.toTransform(Stream.toChannel(stream))(upstream, scope)
          return Effect.setContext(yield* Effect.setContext(start, merged), merged)
        })
      )
    )

/** The guard of a presence has to judge the user as it is now, so its page joins again (RM2). */
const isOutdated = (service: Service.Any, user: unknown, latest: unknown) => {
  if (definitionOf(service) === undefined) return false
  const { encode } = jsonText(Service.optionsOf(service).user!.schema)
  return Result.merge(encode(user)) !== Result.merge(encode(latest))
}
const userChanged = redirect("the user has changed")

/**
 * Fails the request with the error of the forwarded call. `redirect` tells the caller's client to retry, and
 * `started` tells it that the handler may have run.
 */
const relayError = Effect.fnUntraced(function* (error: unknown): Effect.fn.Return<never, unknown> {
  // The error of a middleware that the gateway's definition of the service lacks, and so cannot encode.
  if (error instanceof ServiceError) {
    const reason = JSON.stringify(error.error).slice(0, 2000)
    return yield* Effect.fail(
      new WrappedRpcError(new NotAuthorized({ service: error.service, reason }))
    )
  }
  if (!isCallError(error)) return yield* Effect.fail(error)
  switch (error._tag) {
    case "CloudUnreachable":
    case "Draining":
      return yield* redirect(error.message)
    case "UnknownOutcome":
    case "StreamBroken":
      return yield* redirect(error.message, { started: true })
    case "ServiceNotFound":
      // Omits the list of the cloud's services, which may include some that the gateway does not expose.
      return yield* Effect.fail(
        new WrappedRpcError(new ServiceNotFound({ service: error.service, offered: [] }))
      )
    case "DeadlineExceeded": {
      // Reports the key that the caller sent, not the scoped one.
      const { conflicts, service, started } = error
      const idempotencyKey = (yield* CurrentRequest).sent?.key
      const own = new DeadlineExceeded({
        service,
        started,
        ...(idempotencyKey && { idempotencyKey }),
        ...(conflicts && { conflicts })
      })
      return yield* Effect.fail(new WrappedRpcError(own))
    }
    default:
      return yield* Effect.fail(new WrappedRpcError(error))
  }
})
