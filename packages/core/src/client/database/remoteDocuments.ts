/** The reads of `Documents` for clients: each is a call of a database service on some node. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { pageMax } from "@distri/store/command/Limits"
import { FilterError, InvalidQuery } from "@distri/store/command/Refusal"
import { parse as parseFilter } from "@distri/store/filter/Filter"
import { checkSkipAndLimit } from "@distri/store/query/invalidQuery"
import { CursorExpired, type ReadError } from "@distri/database/protocol/DatabaseError"
import type { Documents, Queries, ReadOptions } from "@distri/database/protocol/Documents"
import {
  CountDocuments,
  DescribeCollection,
  ExplainQuery,
  ListBuilds
} from "@distri/database/protocol/DocumentServices"
import { Aggregate, Distinct, Find } from "@distri/database/protocol/QueryServices"
import { pickDefined } from "@distri/database/protocol/pickDefined"
import { millisOf } from "@distri/rpc/base/millisOf"
import * as Address from "@distri/rpc/transport/Address"
import type { CallError } from "@distri/rpc/calls/CallError"
import type { CallOptions } from "@distri/rpc/calls/CallOptions"
import * as ReadBatcher from "./readBatcher.ts"
import type { Call } from "../protocol/ClientMembers.ts"

export const make = Effect.fnUntraced(function* (
  call: Call,
  isKnownAddress: (address: string) => Effect.Effect<boolean>
) {
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const documents: Omit<Documents<CallError>, "execute" | "watch" | "live"> = {
    read: makeRead(call, isKnownAddress, nowMs),
    get: ReadBatcher.make(call, nowMs),
    ...makeAggregations(call),
    count: (collection, filter, { timeout, ...readOptions } = {}) => {
      const consistency = ReadBatcher.encodeConsistency(readOptions)
      const payload = { collection, ...consistency, ...pickDefined({ filter }) }
      return withValidFilter(payload, () => call(CountDocuments, payload, callOptions(timeout)))
    },
    describe: (collection, { timeout } = {}) =>
      Effect.map(
        call(DescribeCollection, { collection }, callOptions(timeout)),
        (description) => description!
      ),
    builds: ({ timeout, ...readOptions } = {}) =>
      Effect.map(
        call(ListBuilds, ReadBatcher.encodeConsistency(readOptions), callOptions(timeout)),
        (builds) => builds ?? []
      ),
    explain: (given, { timeout, ...readOptions } = {}) => {
      const consistency = ReadBatcher.encodeConsistency(readOptions)
      const query = { ...pickDefined(given), collection: given.collection }
      return withValidFilter(query, () =>
        call(ExplainQuery, { query, ...consistency }, callOptions(timeout))
      )
    }
  }
  return documents
})

const makeAggregations = (call: Call): Omit<Queries<CallError>, "live"> => ({
  aggregate: ({ collection, ...rest }, options = {}) => {
    const payload = { collection, ...pickDefined(rest), ...ReadBatcher.encodeConsistency(options) }
    return withValidFilter(payload, () => call(Aggregate, payload, callOptions(options.timeout)))
  },
  distinct: (collection, path, filter, { limit, skip, ...options } = {}) => {
    const optional = pickDefined({ filter, limit, skip })
    const payload = { collection, path, ...optional, ...ReadBatcher.encodeConsistency(options) }
    return withValidFilter(payload, () =>
      call(Distinct, payload, callOptions(options.timeout))
    ).pipe(Effect.map(({ values }) => values))
  }
})

const makeRead = (
  call: Call,
  isKnownAddress: (address: string) => Effect.Effect<boolean>,
  nowMs: () => number
): Documents<CallError>["read"] => {
  const followingCursor = <A>(
    timeout: NonNullable<ReadOptions["timeout"]>,
    readPage: (options: CallOptions) => Effect.Effect<A, ReadError | CallError>
  ) =>
    Effect.suspend(() => {
      const startMs = nowMs()
      const readAt = (node: Address.Address) =>
        readPage({ node, timeout: Math.max(0, millisOf(timeout) - (nowMs() - startMs)) })
      return Effect.catchTag(readPage({ timeout }), "CursorElsewhere", ({ home }) =>
        // `home` is the address of the node that holds the cursor's snapshot. It comes from the cursor,
        // which is untrusted input, so dial only known nodes.
        Effect.flatMap(isKnownAddress(home), (isKnown) =>
          isKnown ? readAtHome(home, readAt) : Effect.fail(new CursorExpired())
        )
      )
    })
  return (
    query,
    {
      consistency,
      cursor,
      limit,
      maxLag,
      mode,
      skip = 0,
      timeout = defaultTimeout,
      total = false
    } = {}
  ) => {
    const skipRefusal = checkSkipAndLimit(skip)
    if (skipRefusal !== undefined) return Effect.fail(new InvalidQuery(skipRefusal))
    const pageOptions = {
      ...ReadBatcher.encodeConsistency({ consistency, maxLag }),
      ...pickDefined({ cursor, limit: limit && Math.min(limit, pageMax), mode })
    }
    const queryFields = { ...pickDefined(query), collection: query.collection }
    return withValidFilter(query, () =>
      followingCursor(timeout, (options) =>
        call(Find, { ...queryFields, ...pageOptions, skip, total }, options)
      )
    )
  }
}

/**
 * Rejects an invalid filter before it is sent: encoding might drop the invalid part, such as an `undefined`.
 */
const withValidFilter = <A, E>(
  { filter }: { readonly collection: string; readonly filter?: unknown },
  read: () => Effect.Effect<A, E>
): Effect.Effect<A, E | FilterError> => {
  const parsed = filter === undefined ? undefined : parseFilter(filter)
  if (parsed !== undefined && parsed._tag !== "Filter") return Effect.fail(new FilterError(parsed))
  return read()
}

/**
 * Continues a cursor of `mode: "snapshot"` at `home`, the only node that holds its snapshot. If that node is
 * gone, the cursor expires.
 */
const readAtHome = <A>(
  home: string,
  readAt: (node: Address.Address) => Effect.Effect<A, ReadError | CallError>
): Effect.Effect<A, ReadError | CallError> => {
  const address = Address.parse(home)
  return address._tag === "Failure"
    ? Effect.fail(new CursorExpired())
    : Effect.suspend(() => readAt(address.success)).pipe(
        // Perhaps only the connection was lost, and a read can be repeated safely.
        Effect.retry({
          times: 1,
          while: ({ _tag }) => _tag === "UnknownOutcome" || _tag === "CloudUnreachable"
        }),
        Effect.catchTag(snapshotNodeGoneErrors, () => Effect.fail(new CursorExpired()))
      )
}

/** The errors that mean that a snapshot's node is down, is stopping, has restarted or was lost mid-read. */
export const snapshotNodeGoneErrors = [
  "CloudUnreachable",
  "Draining",
  "NotReady",
  "UnknownOutcome"
] as const

const defaultTimeout = "10 seconds"

const callOptions = (timeout: ReadOptions["timeout"] = defaultTimeout): CallOptions => ({
  timeout
})
