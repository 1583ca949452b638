/** Serves the streams of live queries. */
import * as Arr from "effect/Array"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import { denialReason, PeerIdentity } from "../../rpc/Access.ts"
import { InvalidPayload } from "../../rpc/codec/JsonCodec.ts"
import { jsonText } from "../../rpc/codec/jsonText.ts"
import * as Intercept from "../../rpc/internal/intercept.ts"
import { CurrentRequest, redirect } from "../../rpc/RequestContext.ts"
import { NotAuthorized, Overloaded, ServiceNotFound } from "../../rpc/RpcError.ts"
import * as Service from "../../rpc/Service.ts"
import { type Frame, idsMax, LiveService, type Request, type Subscribe } from "../LiveService.ts"
import * as LiveRuns from "./liveRuns.ts"
import { type Outcome, refusal } from "./liveRuns.ts"
import { type Definition, Queries } from "./runQuery.ts"

const streamSubscriptionsMax = 10_000
const nodeSubscriptionsMax = 100_000
/** A node that cannot show that it is at most this far behind ends its streams. */
const lagMax = "2 seconds"

export const serveLive = Effect.fnUntraced(function* (
  queries: ReadonlyArray<Service.Any>,
  node: string
) {
  const { definitions, host } = yield* Queries
  const context = yield* Effect.context<never>()
  const join = yield* LiveRuns.make(host, node)
  const outcomeOf = yield* LiveRuns.makeOutcomeOf(node)
  const byName = new Map<string, Served>()
  for (const service of queries) {
    const intercept =
      service.middlewares.size > 0 ? Intercept.make(service, context, Effect.die) : undefined
    byName.set(service._tag, { service, definition: definitions.get(service.key)!, intercept })
  }
  /** Completing one ends its stream. */
  const streams = new Set<Deferred.Deferred<string>>()
  let subscriptions = 0

  // A node that is cut off sees no changes, which its subscribers could not tell from a quiet database.
  yield* Effect.suspend(() =>
    streams.size === 0
      ? Effect.void
      : Effect.catch(
          host.stateFor({ consistency: "bounded", maxLag: lagMax, timeout: "3 seconds" }),
          ({ message }) => Effect.forEach([...streams], (end) => Deferred.succeed(end, message))
        )
  ).pipe(Effect.delay("1 second"), Effect.forever({ disableYield: true }), Effect.forkScoped)

  /** Makes the checks of a call. Fails with the reply if one of them fails. */
  const admit = Effect.fnUntraced(function* (message: Subscribe, count: number) {
    const { denied, headers, query: name, user: userText } = message
    const refuse = (error: Parameters<typeof refusal>[0]) => Effect.fail(refusal(error))
    if (denied !== undefined)
      return yield* refuse(new NotAuthorized({ service: name, reason: denied.slice(0, 2000) }))
    const served = byName.get(name)
    if (served === undefined)
      return yield* refuse(new ServiceNotFound({ service: name, offered: [] }))
    const { definition, intercept, service } = served
    const options = Service.optionsOf(service)
    const identity = yield* PeerIdentity
    const request = { ...(yield* CurrentRequest), user: userText, headers }
    const isLocal = request.sent === undefined && identity._tag !== "Node"
    const reason = yield* Effect.orElseSucceed(
      Effect.try(() => denialReason(Service.callersOf(options), { identity, isLocal })),
      () => "the service's callers function is broken"
    )
    if (reason !== undefined) return yield* refuse(new NotAuthorized({ service: name, reason }))
    if (count >= streamSubscriptionsMax || subscriptions >= nodeSubscriptionsMax)
      return yield* refuse(new Overloaded({ reason: "connection", retryAfterMs: 1000 }))
    const payloads = jsonText(service.payloadSchema)
    const decoded = payloads.decode(message.payload)
    // Encoded again, so that the order of fields and unknown fields do not prevent sharing.
    const canonical = Result.flatMap(decoded, payloads.encode)
    if (Result.isFailure(canonical))
      return yield* refuse(new InvalidPayload({ service: name, issue: canonical.failure }))
    const payload = Result.getOrThrow(decoded)
    const user = options.user && Intercept.userOf(service, options.user, request, identity)
    if (user !== undefined && Result.isFailure(user)) return yield* refuse(user.failure)
    if (intercept !== undefined) {
      const exit = yield* Effect.exit(
        Effect.scoped(intercept(Effect.void, payload, request, identity))
      )
      if (Exit.isFailure(exit)) return yield* Effect.flip(outcomeOf(service, exit))
    }
    const { guard, handler } = definition
    const jobOf = (run: typeof handler, isGuard: boolean, hasUser: boolean): LiveRuns.Job => ({
      // The whole user, and not its id: a result may depend on any field, such as a role.
      key: JSON.stringify([name, isGuard, hasUser ? userText : null, canonical.success]),
      service,
      effect: run(payload),
      context: hasUser
        ? Context.add(definition.context, options.user!, user!.success)
        : definition.context,
      isGuard
    })
    return {
      guard: guard && jobOf(guard, true, user !== undefined),
      handler: jobOf(handler, false, user !== undefined && guard === undefined)
    }
  })

  const serveStream = Effect.fnUntraced(function* (requests: Stream.Stream<Request>) {
    const leaves = new Map<number, () => void>()
    /** The latest unsent result of each subscription, so a slow reader skips versions and holds no more. */
    const unsent = new Map<number, Outcome>()
    const hasUnsent = Latch.makeUnsafe(false)
    const end = Deferred.makeUnsafe<string>()
    let version = 0
    const flush = () => void hasUnsent.openUnsafe()
    const leave = (id: number) => {
      unsent.delete(id)
      leaves.get(id)?.()
      if (leaves.delete(id)) subscriptions -= 1
    }
    yield* Effect.acquireRelease(
      Effect.sync(() => streams.add(end)),
      () =>
        Effect.sync(() => {
          streams.delete(end)
          for (const id of leaves.keys()) leave(id)
        })
    )

    const onRequest = Effect.fnUntraced(function* ({ subscribe, unsubscribe }: Request) {
      unsubscribe.forEach(leave)
      if (subscribe.length === 0) return
      // So a first result has all acknowledged writes, and a client that moves here never goes back.
      yield* Effect.catch(host.stateFor({ timeout: "3 seconds" }), ({ message }) =>
        redirect(message)
      )
      for (const message of subscribe) {
        const { id } = message
        leave(id)
        const jobs = yield* Effect.result(admit(message, leaves.size))
        if (Result.isFailure(jobs)) {
          if (unsent.size >= 2 * streamSubscriptionsMax)
            return yield* redirect("it reads no replies")
          unsent.set(id, jobs.failure)
          flush()
          continue
        }
        subscriptions += 1
        const deliver = (outcome: Outcome, roundVersion: number) => {
          unsent.set(id, outcome)
          version = roundVersion
        }
        leaves.set(id, join({ ...jobs.success, deliver, flush }))
      }
    })

    const takeFrames = Effect.map(hasUnsent.await, () => {
      hasUnsent.closeUnsafe()
      const frames = framesOf(unsent, version)
      unsent.clear()
      return frames
    })
    return Stream.interruptWhen(
      Stream.fromPull(Effect.succeed(takeFrames)),
      Effect.raceFirst(
        Stream.runForEach(requests, onRequest),
        Effect.flatMap(Deferred.await(end), redirect)
      )
    )
  })
  return LiveService.toLayer((requests) => Stream.unwrap(serveStream(requests)))
})

interface Served {
  readonly service: Service.Any
  readonly definition: Definition
  readonly intercept: Intercept.Intercept | undefined
}

/** A character takes up to three bytes. A larger result gets a frame of its own. */
const frameMaxLength = 256 * 1024

/** Sends a shared result once, with the ids of its subscribers. */
const framesOf = (unsent: ReadonlyMap<number, Outcome>, version: number) => {
  const idsByOutcome = new Map<Outcome, Array<number>>()
  for (const [id, outcome] of unsent)
    if (idsByOutcome.get(outcome)?.push(id) === undefined) idsByOutcome.set(outcome, [id])
  const groups: Arr.NonEmptyArray<Array<Frame["updates"][number]>> = [[]]
  let length = 0
  for (const [outcome, all] of idsByOutcome)
    for (const ids of Arr.chunksOf(all, idsMax)) {
      const added = outcome.json.length + 4 * ids.length + 8
      if (length > 0 && length + added > frameMaxLength) {
        groups.push([])
        length = 0
      }
      groups.at(-1)!.push({ ids, ...outcome })
      length += added
    }
  return Arr.map(groups, (updates, at): Frame => ({
    version,
    updates,
    more: at < groups.length - 1
  }))
}
