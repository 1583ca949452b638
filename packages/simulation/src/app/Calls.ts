/** Makes the calls of a script, and keeps their outcomes. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import type { FullClient } from "@distri/core/client/protocol/ClientMembers"
import { definitionOf } from "@distri/functions/protocol/PresenceService"
import { CurrentHeaders } from "@distri/rpc/request/Claims"
import * as Parts from "@distri/rpc/codec/values/Parts"
import { addressHeader, needsAddress } from "@distri/rpc/service/Limit"
import * as Service from "@distri/rpc/service/Service"
import type { Invariant, SuccessfulCall } from "./CheckOptions.ts"
import { contentOf } from "./exposures/Marks.ts"
import { isUpload, withBytes } from "./files.ts"
import * as Json from "./json.ts"
import type { Memory } from "./Memory.ts"
import type { Call, Request } from "./script/Script.ts"
import type { Sharing } from "./Sharing.ts"

/** A result or a declared error, as JSON. Undefined if the cloud gave neither. */
export type Answer = { readonly result: unknown } | { readonly error: unknown } | undefined

/** Gets each first call that has ended, and its error if it has failed. `result` is JSON. */
export type OnEnd = (
  service: string,
  failure: { readonly error: unknown } | undefined,
  result?: unknown
) => void

/** As a client has by default. A long poll gets less, since it would use it up. */
export const timeoutSeconds = 30
const pollSeconds = 1

/** Why `Sim.check` cannot call a service, if it cannot. */
export const obstacleOf = (service: Service.Any): string | undefined => {
  if (Service.callersOf(Service.optionsOf(service)) === "nodes") return "only nodes may call it"
  return Parts.of(service).input === undefined || isUpload(service) || definitionOf(service)
    ? undefined
    : "it takes a stream or a file"
}

export const writes = (service: Service.Any): boolean =>
  ["keyed", "once"].includes(Service.optionsOf(service).repeat)

/** Whether the purpose of a service is its result. */
export const returnsData = (service: Service.Any): boolean => {
  const { output, success } = Parts.of(service)
  const isVoid = ["Void", "Undefined", "Null"].includes((output ?? success).ast._tag)
  return !writes(service) && !isVoid && definitionOf(service) === undefined
}

export class Calls {
  /** The first call that could not be made. */
  unmade: Call | undefined
  private readonly client: FullClient
  private readonly onEnd: OnEnd
  private readonly memory: Memory
  private readonly sharing: Sharing | undefined
  private readonly successes: Array<Request & { readonly result: unknown }> = []
  private visitors = 0

  constructor(client: FullClient, memory: Memory, onEnd: OnEnd, sharing?: Sharing) {
    this.sharing = sharing
    this.client = client
    this.onEnd = onEnd
    this.memory = memory
  }

  /** Undefined if the call refers to something that this run lacks. */
  prepare(service: Service.Any, call: Call): Request | undefined {
    const decode = (schema: Schema.Top, json: unknown) =>
      Json.decode(schema, this.memory.resolve(json))
    const schema = Service.optionsOf(service).user?.schema
    const user = schema && call.user ? decode(schema, call.user) : Option.some(undefined)
    const both = Option.all({ user, payload: decode(Parts.of(service).payload, call.payload) })
    if (Option.isNone(both) || !this.memory.hasAllOf(call)) {
      this.unmade ??= call
      return undefined
    }
    this.memory.noteSent(call, isUpload(service) ? [contentOf(call)] : [])
    return { call, service, ...both.value } as Request
  }

  /** Makes the call for the first time. */
  make(request: Request): Effect.Effect<Answer> {
    return Effect.map(this.send(request), (exit) => {
      const { call, service } = request
      const answer = answerOf(service, exit)
      this.onEnd(
        service._tag,
        Exit.isSuccess(exit) ? undefined : { error: Cause.squash(exit.cause) },
        Object(answer).result
      )
      if (Exit.isSuccess(exit)) {
        this.successes.push({ ...request, result: exit.value })
        this.memory.noteSuccess(call, Object(answer).result)
      }
      return answer
    })
  }

  /** Makes the call again, under the same idempotency key. */
  repeat(request: Request): Effect.Effect<Answer> {
    return Effect.map(this.send(request), (exit) => answerOf(request.service, exit))
  }

  /** Follows a query until the scope closes. Returns a function that gives its latest answer. */
  follow(request: Request) {
    const { payload, service } = request
    const subscribe = Effect.suspend(() => {
      const subscriber = {}
      return this.client.subscribe(service as never, payload as never, (result) => {
        const value = Result.isSuccess(result) ? result.success.value : undefined
        this.sharing?.noteOwn(`a live result of ${service._tag}`, value, "subscriber", subscriber)
      })
    })
    // The first only shows what two subscribers share.
    const both = Effect.andThen(subscribe, subscribe)
    return Effect.map(this.asVisitor(request, both), ({ current }) => (): Answer => {
      const latest = current()
      if (latest === undefined) return undefined
      return answerOf(
        service,
        Result.isSuccess(latest) ? Exit.succeed(latest.success.value) : Exit.fail(latest.failure)
      )
    })
  }

  readonly successesOf = <S extends Service.Any>({ _tag }: S): ReadonlyArray<SuccessfulCall<S>> =>
    this.successes
      .filter(({ service }) => service._tag === _tag)
      .map(({ payload, result, user }) => ({ user, payload, result }))

  /** A mistake in the question must not pass for a refusal. */
  readonly ask: Parameters<Invariant>[0]["ask"] = (user, service, payload) =>
    Effect.flatten(this.send({ call: { call: service._tag }, service, user, payload })).pipe(
      Effect.tapError((error) =>
        ["InvalidPayload", "ServiceNotFound"].includes(Object(error)._tag)
          ? Effect.die(error)
          : Effect.void
      ),
      Effect.option
    ) as never

  /** The result of a call that has just succeeded. */
  get lastResult(): unknown {
    return this.successes.at(-1)?.result
  }

  private send(request: Request): Effect.Effect<Exit.Exit<unknown, unknown>> {
    const { call, payload, service } = request
    const { repeat, waits } = Service.optionsOf(service)
    const isKeyed = repeat === "keyed" && call.id !== undefined
    const timeout = 1000 * (waits ? pollSeconds : timeoutSeconds)
    const options = { timeout, ...(isKeyed && { idempotencyKey: `call-${call.id}` }) } as const
    const sending =
      Parts.of(service).output === undefined
        ? this.client.call(service, withBytes(service, payload, call), options)
        : this.client
            .stream(service as never, withState(service, payload) as never, options)
            .pipe(Stream.take(5), Stream.interruptWhen(Effect.sleep(500)), Stream.runCollect)
    return Effect.map(
      Effect.exit(this.asVisitor(request, sending as Effect.Effect<unknown>)),
      (exit) => {
        this.sharing?.note(`the payload or user of a call of ${service._tag}`, [
          payload,
          request.user
        ])
        this.sharing?.noteExit(`a call of ${service._tag}`, exit)
        return exit
      }
    )
  }

  /** With one address for all, a limit by address would keep most calls from their handler (RT12). */
  private asVisitor<A, E, R>(request: Request, effect: Effect.Effect<A, E, R>) {
    const call = asUser(request, effect)
    return needsAddress(Service.optionsOf(request.service))
      ? Effect.provideService(call, CurrentHeaders, { [addressHeader]: `${this.visitors++}` })
      : call
  }
}

/** A presence is joined with any state, since its guard sees none. */
const withState = (service: Service.Any, payload: unknown) => {
  if (definitionOf(service) === undefined) return payload
  const schema = Parts.of(service).input!
  const state = Option.flatMap(Json.sample(schema, 2, 0), (json) => Json.decode(schema, json))
  const states = Stream.concat(Stream.fromIterable(Option.toArray(state)), Stream.never)
  return { ...Object(payload), states }
}

const asUser = <A, E, R>({ service, user }: Request, effect: Effect.Effect<A, E, R>) =>
  user === undefined || Service.optionsOf(service).user === undefined
    ? effect
    : Effect.provideService(effect, Service.optionsOf(service).user!, user)

const answerOf = (service: Service.Any, exit: Exit.Exit<unknown, unknown>): Answer => {
  const { error, output, success } = Parts.of(service)
  if (Exit.isFailure(exit)) {
    const declared = Json.encode(error, Cause.squash(exit.cause))
    return Option.isSome(declared) ? { error: declared.value } : undefined
  }
  const schema = output === undefined ? success : Schema.Array(output)
  return { result: Option.getOrUndefined(Json.encode(schema, exit.value)) }
}
