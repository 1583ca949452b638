/**
 * Sends requests to the routes of an `App`, as anybody on the internet could: without a login, with real ids, with a
 * made-up signature, and with bodies that its services have taken or that are no JSON (SIM69).
 */
import type { OpenRoutes } from "@distri/core/cloud/Simulator"
import * as Service from "@distri/rpc/service/Service"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import type { Answer } from "./Calls.ts"
import { isOfTheCloud } from "./defects.ts"
import type { Watch } from "./Watch.ts"
import { type Memory, named } from "./Memory.ts"
import type { RouteCall } from "./script/Script.ts"
import { describeCause, show, Violation } from "./Violation.ts"

const bodiesMax = 12
const signatureHeaders = [
  "x-signature",
  "x-hub-signature-256",
  "stripe-signature",
  "webhook-signature"
]

const headersOf = (signature: string) => ({
  "content-type": "application/json",
  ...Object.fromEntries(signatureHeaders.map((name) => [name, signature]))
})

/** A digest of at least 160 bits in hex or Base64, perhaps with the name of its algorithm. */
const digest = /(sha\d+=)?([\da-f]{40,}|[\w+/]{27,88}=+)/g

const parameter = /:(\w+)\??|\*/g

/** Whether a name in the options is that of a route, as `POST /hooks` is. */
export const isRoute = (name: unknown): name is string => /^(\*|[A-Z]+) [/*]/.test(String(name))

/** Starts the gateway in the process of the client, until the scope closes. */
export const open = Effect.fnUntraced(function* (
  opening: OpenRoutes,
  memory: Memory,
  watch: Watch
) {
  let count = 0
  let lastCause: Cause.Cause<unknown> = Cause.empty
  const logger = Logger.make(({ cause }) => void (cause.reasons.length > 0 && (lastCause = cause)))
  const { names, send } = yield* Effect.provideService(
    opening,
    Logger.CurrentLoggers,
    new Set([logger])
  )

  const request = Effect.fnUntraced(function* (
    { route }: RouteCall,
    params: unknown,
    body: unknown,
    signature: string
  ) {
    const [method, pattern] = route.split(" ") as [string, string]
    const path = pattern.replaceAll(parameter, (_, name) =>
      encodeURIComponent(Object(params)[name] ?? "any")
    )
    const text = typeof body === "string" ? body : JSON.stringify(body)
    const init = {
      method: method === "*" ? "POST" : method,
      headers: headersOf(signature),
      body: text
    }
    const response = yield* Effect.promise(() => send(path, init))
    const reply = yield* Effect.promise(() => response.text()).pipe(
      // A stream of events does not end.
      Effect.timeoutOrElse({ duration: "1 second", orElse: () => Effect.succeed("") })
    )
    return { status: response.status, reply }
  })

  const judge = Effect.fnUntraced(function* (step: RouteCall, signature: string) {
    const { route } = step
    const [params, body] = [memory.resolve(step.params), memory.resolve(step.body)]
    lastCause = Cause.empty
    let outcome = { status: 0, reply: "" }
    const calling = Effect.map(request(step, params, body, signature), (got): Answer => {
      outcome = got
      return got.status < 400 ? { result: got.reply } : { error: got.reply }
    })
    // To the search for exposures, a route is a plain service without a user.
    const asCall = {
      call: { call: route },
      service: Service.make(route),
      user: undefined,
      payload: [params, body]
    }
    yield* watch.during(asCall, calling, () => outcome.reply)
    if (outcome.status !== 500 || isOfTheCloud(Object(Cause.squash(lastCause))._tag)) return outcome
    const cause = lastCause.reasons.length > 0 ? describeCause(lastCause) : show(outcome.reply)
    const detail = `the route ${route} responded with status 500: ${cause}\nAnyone can send this request, so reject it with a status such as 400.`
    return yield* new Violation({ rule: "Defect", subject: route, detail })
  })

  const play = Effect.fnUntraced(function* (step: RouteCall) {
    // Each request has another signature, since a route may take that for the key of its call.
    const madeUp = String(++count).padStart(64, "0")
    const { reply, status } = yield* judge(step, madeUp)
    // A refusal may tell the signature that it has expected.
    const told = reply.match(digest)?.find((each) => !each.includes(madeUp))
    if (status >= 400 && told !== undefined) yield* judge(step, told)
  })

  return { names, play }
})

export const drawRequests = (
  names: ReadonlyArray<string>,
  memory: Memory
): ReadonlyArray<RouteCall> => {
  const latest = new Map(memory.calls.map(({ call }) => [call!.call, call!.payload]))
  const payloads = [...latest.values()].filter((each) => Object.keys(Object(each)).length > 1)
  const bodies = ["no JSON", {}, ...payloads.slice(0, bodiesMax)]
  return names.flatMap((route) => {
    const params = Object.fromEntries(
      Array.from(route.matchAll(/:(\w+)/g), ([, name]) => [
        name,
        named(name!, memory.documents).at(-1)?.written ?? "unknown1"
      ])
    )
    const call = { route, ...(Object.keys(params).length > 0 && { params }) }
    return /^(GET|HEAD|OPTIONS) /.test(route) ? [call] : bodies.map((body) => ({ ...call, body }))
  })
}
