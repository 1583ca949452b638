/**
 * The second names of database services, such as `distri/Find4` and `distri/Execute/5`. Clients of 0.6.0 call them, and
 * nodes and gateways serve each like the service that it stands for (QA10).
 *
 * By offering `distri/Execute/N`, a node also reports that it supports language N. A field in the report could not do
 * that, because nodes forward the reports of others, and drop the fields that they do not know.
 */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Predicate from "effect/Predicate"
import * as Rpc from "effect/rpc/Rpc"
import type * as Service from "@distri/rpc/service/Service"
import type { UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import { numberedNames } from "@distri/rpc/calls/serviceNames"

/** `service` under each of its second names. */
export const aliasesOf = memoize(<S extends Service.Any>(service: S): ReadonlyArray<S> => {
  const {
    annotations,
    errorSchema: error,
    payloadSchema: payload,
    successSchema: success
  } = service
  return Array.from(numberedNames)
    .filter(([, name]) => name === service._tag)
    .map(
      ([alias]) => Rpc.make(alias, { payload, success, error }).annotateMerge(annotations) as never
    )
})

/**
 * Calls `distri/Execute` or `distri/Preview`. A node or gateway of 0.6.0 accepts the features of languages 3 to 5
 * only under the service's last name, and refuses them under this one before it runs anything.
 */
export const callAnyRelease = <S extends Service.Any, A, E>(
  service: S,
  call: (service: S) => Effect.Effect<A, E>
): Effect.Effect<A, E> =>
  Effect.catchIf(call(service), asksForNumber, () => call(aliasesOf(service).at(-1)!))

const asksForNumber = (error: unknown): boolean =>
  Predicate.isTagged(error, "InvalidPayload") &&
  String((error as { readonly issue?: string }).issue).includes("send this with documents.execute")

/** The language that a node must support to offer the service, even a later release's. */
export const languageOfService = (name: string): number =>
  Number(/^distri\/(?:Execute|ExecuteAll|Preview)\/(\d+)$/.exec(name)?.[1] ?? 0)

/** The highest language that the node that made this report supports. */
export const languageOfNode = /* @__PURE__ */ memoize(({ services }: UpdateInfo): number =>
  Math.max(0, ...services.map(({ name }) => languageOfService(name)))
)
