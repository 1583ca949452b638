/** Gives each call of a page the claim of its user, and each mutation its position. */
import * as Effect from "effect/Effect"
import { askBeforeUnload } from "@distri/core/client/askBeforeUnload"
import type { CallSpec, RunCall } from "@distri/rpc/calls/call"
import { countdown } from "@distri/rpc/calls/timeouts"
import { LiveService } from "@distri/functions/protocol/LiveService"
import * as Position from "@distri/rpc/request/Position"
import * as Service from "@distri/rpc/service/Service"
import * as Wire from "../websocket/wire.ts"
import type { Session } from "./Session.ts"

/** `page` is random. */
export const intercept =
  (session: Session, page: string, isOrdered: boolean) =>
  (runCall: RunCall): RunCall =>
    askingBeforeUnload(inOrder(session, page, isOrdered)(runCall))

const askingBeforeUnload =
  (runCall: RunCall): RunCall =>
  (context, spec, options, decode) => {
    const call = runCall(context, spec, options, decode)
    if (spec.repeat !== "keyed") return call
    return Effect.suspend(() => Effect.ensuring(call, Effect.sync(askBeforeUnload())))
  }

const inOrder =
  (session: Session, page: string, isOrdered: boolean) =>
  (runCall: RunCall): RunCall =>
  (context, spec, options, decode) => {
    const { request, service } = spec
    const { access, kind, repeat } = service ? Service.optionsOf(service) : noOptions
    if (service === LiveService) return runCall(context, spec, options, decode)
    // A read may follow the database, and so goes on for whoever is logged in. To ask passes a new token on.
    const isRead = access === "database" && repeat === "read"
    const claiming = isRead ? Effect.as(session.claim, () => ({})) : session.claim
    return Effect.flatMap(countdown(request.target.service, options?.timeout), (time) => {
      const send = (claim: () => Wire.Claim, position?: Position.Position) => {
        // A call to a chosen node has one attempt.
        const once = position?.after ? { node: Wire.address } : {}
        const attempt = { ...options, ...once, timeout: time.leftMs() }
        const more = position && Position.toHeaders(position)
        return runCall(context, withHeaders(spec, claim, more), attempt, decode)
      }
      if (kind !== "mutation" || !isOrdered)
        return Effect.flatMap(time.within(claiming), (claim) => send(claim))
      return session.outbox.send(page, {
        ...time,
        // A large body travels in chunks, which a later request overtakes.
        canPipeline: () =>
          session.socket?.isGreeted === true && request.body.length <= Wire.messageBytesMax,
        prepare: Effect.map(claiming, (claim) => (position) => send(claim, position))
      })
    })
  }

const noOptions: Partial<ReturnType<typeof Service.optionsOf>> = {}

const withHeaders = (spec: CallSpec, claim: () => Wire.Claim, more?: object): CallSpec => ({
  ...spec,
  caller: {
    // A client reads them whenever it sends the request.
    get headers() {
      return { ...spec.caller?.headers, ...more, ...Wire.claimToHeaders(claim()) }
    }
  }
})
