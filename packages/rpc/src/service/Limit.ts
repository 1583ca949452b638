/** The option `limit` of a service. A definition only records it; the node enforces it (`features/limits/part.ts`). */
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import { millisOf } from "../base/millisOf.ts"
import * as Options from "../base/Options.ts"
import type { Identity } from "../request/Access.ts"
import type { Request } from "../request/RequestContext.ts"
import type { TooManyCalls } from "../request/RpcError.ts"
import type * as Service from "./Service.ts"

/** At most `calls` calls in any period of the length `per`, in the whole cloud. @category models */
export interface Limit<Payload = never> {
  readonly calls: number
  readonly per: Duration.Input
  /**
   * Calls with the same key count together. `"address"` is the IP address of a gateway's visitor.
   * Default: the user's `id`, and a guest's address. For a service without `user`, one key for all calls; a
   * public gateway refuses to expose such a service.
   */
  readonly by?: "address" | ((payload: Payload) => string | number) | undefined
}

/** A call has to be within each limit of a list. */
export type Limits<Payload = never> = Limit<Payload> | ReadonlyArray<Limit<Payload>>

/** Parsed JSON has `null` for what is not set. */
export const listOf = (limits: Limits | null | undefined): ReadonlyArray<Limit> =>
  [limits ?? []].flat()

export const isByAddress = ({ by }: Limit): boolean => by === "address"

/** Whether a call of the service can count by its visitor's address, as that of a guest does by default. */
export const needsAddress = (options: {
  readonly limit?: Limits | undefined
  readonly isUserOptional?: boolean | undefined
}): boolean =>
  listOf(options.limit).some(({ by }) => (by ? by === "address" : options.isUserOptional))

/** The header in which a caller names its visitor's address. A wire format. */
export const addressHeader = "distri-address"

const yearMs = 366 * 24 * 3_600_000

const findIssue = Options.issueFinder<Limit>(
  "the option limit",
  {
    calls: (value) => (Number.isSafeInteger(value) && Number(value) > 0) || "a whole number from 1",
    per: (value) => {
      const ms = Options.duration(value) === true ? millisOf(value as Duration.Input) : NaN
      return (ms >= 1 && ms <= yearMs) || `a duration of up to a year, such as "1 minute"`
    },
    by: (value) =>
      typeof value === "function" ||
      value === "address" ||
      `"address", or a function such as ({ email }) => email`
  },
  { synonyms: { max: "calls", limit: "calls", window: "per", key: "by" } }
)

/** What is wrong with the option, if anything. */
export const issueOf = (limits: Limits | null | undefined): string | undefined =>
  listOf(limits).map(issueOfOne).find(Boolean)

const issueOfOne = (limit: Limit | undefined) => {
  const issue = typeof limit === "object" ? findIssue(limit) : undefined
  return issue === undefined && !(limit?.calls && limit.per)
    ? `the option limit needs both calls and per: { calls: 5, per: "1 minute" }`
    : issue
}

/** Counts a call of one service, or fails if it is beyond a limit. */
export type CountCall = (
  payload: unknown,
  request: Request,
  identity: Identity,
  userId: string | undefined
) => Effect.Effect<void, TooManyCalls>

/** Provided by a node. */
export class Limiter extends Context.Service<
  Limiter,
  (service: Service.Any, limits: Limits) => CountCall
>()("@distri/core/rpc/Limiter, which only a CloudNode has") {}
