/**
 * Selects the node for the next attempt of a call, and returns a connection to it.
 *
 * A write, a mutation or a request of a transaction, goes to the leader if the leader is connected and can take it.
 * Otherwise Placement picks among the connected nodes. If none can take the request, the selector dials one
 * more node and asks Placement again.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { databaseKindOf } from "./serviceNames.ts"
import { ConnectionPool, type Unreachable } from "../nodes/ConnectionPool.ts"
import { NodeTable } from "../nodes/NodeTable.ts"
import { NoNodeAvailable, Placement, PreferredNode, type Ticket } from "../nodes/Placement.ts"
import type { ClientConnection } from "../wire/ClientConnection.ts"
import { NotAuthorized, ServiceNotFound, type VersionMismatch } from "../request/RpcError.ts"
import type { NodeId } from "../wire/UpdateInfo.ts"
import * as Address from "../transport/Address.ts"
import { type CallError, CloudUnreachable } from "./CallError.ts"
import * as AbsentNode from "./pure/AbsentNode.ts"
import type { Outcome } from "./pure/RetryPolicy.ts"
import { AttemptFailed } from "./attempts.ts"

/** The target of an attempt. */
export interface Selection {
  readonly connection: ClientConnection
  /**
   * Placement counts the request as in flight until `ticket.done` is called. Undefined if Placement did not
   * pick the node.
   */
  readonly ticket: Ticket | undefined
}

export interface NodeSelector {
  /**
   * The fast path. Returns `undefined` if the caller must use `select`, for example because the choice needs
   * a probe (asking a node for its load) or a dial.
   */
  readonly selectNow: (
    service: string,
    nowMs: number,
    isMutation?: boolean
  ) => Selection | undefined
  /** Probes and dials as needed. Fails if no node outside `exclude` can take the request now. */
  readonly select: (
    service: string,
    exclude: ReadonlySet<NodeId>,
    isMutation?: boolean
  ) => Effect.Effect<Selection, AttemptFailed>
  /** Connects to the address that the caller chose, bypassing Placement. */
  readonly connectTo: (
    service: string,
    address: Address.Address
  ) => Effect.Effect<Selection, CallError>
  /** Whether more than one node is up and ready. */
  readonly hasAlternativeNode: () => boolean
  /** Whether `select` ever found a connected node, or one that accepted a dial but failed the handshake. */
  readonly hasReachedCloud: () => boolean
}

/** Set while the client of a node's handlers is built: the name of that node. */
export const OwnNode = Context.Reference<NodeId | undefined>("@distri/core/client/OwnNode", {
  defaultValue: () => undefined
})

export const makeNodeSelector = Effect.gen(function* () {
  const pool = yield* ConnectionPool
  const table = yield* NodeTable
  const placement = yield* Placement
  const scope = yield* Effect.scope
  const ownNode = yield* OwnNode
  const lastResort = ownNode === undefined ? connectionToFilteringNode : connectionForNode(ownNode)
  let hasReachedCloud = false
  const preferred = yield* PreferredNode
  if (preferred !== undefined) yield* Effect.forkScoped(stayConnected(pool, preferred.address))

  const selectNow: NodeSelector["selectNow"] = (service, nowMs, isMutation) => {
    const candidates = prefersLeader(service, isMutation)
      ? leaderAsCandidates(pool, table)
      : pool.connected()
    if (candidates === undefined) return undefined
    const ticket = placement.pickNow?.(service, candidates, nowMs)
    return ticket === undefined ? undefined : selectionOf(pool, ticket)
  }

  /** Interruptible only while it waits: a dropped ticket would count as in flight forever. */
  const select: NodeSelector["select"] = (service, exclude, isMutation) =>
    Effect.uninterruptibleMask((restore) =>
      Effect.gen(function* () {
        const probe = makeProbe(pool, service)
        const pickAmong = Effect.fnUntraced(function* (candidates: ReadonlySet<NodeId>) {
          const picked = yield* Effect.result(
            restore(placement.pick(service, { exclude, candidates, probe }))
          )
          if (picked._tag === "Failure") return picked.failure
          return selectionOf(pool, picked.success) ?? new NoNodeAvailable({ service, tried: [] })
        })
        while (true) {
          const candidates = new Set(pool.connected().keys())
          hasReachedCloud ||= candidates.size > 0
          const leader = prefersLeader(service, isMutation) ? leaderOf(table, exclude) : undefined
          if (leader !== undefined && candidates.has(leader)) {
            const leaderResult = yield* pickAmong(new Set([leader]))
            if (!(leaderResult instanceof NoNodeAvailable)) return leaderResult
          } else if (leader !== undefined) {
            // Connect to the leader in the background, for later writes. This write does not wait.
            yield* restore(Effect.forkIn(Effect.ignore(pool.connectToNode(leader)), scope))
          }
          const result = yield* pickAmong(candidates)
          if (!(result instanceof NoNodeAvailable)) return result
          const connection = lastResort(service, pool, table, exclude)
          if (connection !== undefined) return { connection, ticket: undefined }
          yield* Effect.mapError(restore(pool.connectToAnother(exclude)), (failedDials) => {
            hasReachedCloud ||= failedDials.some(({ error }) => !notANodeTags.has(error._tag))
            // An excluded node stays a candidate if it offers the service. Otherwise `noNodeFailure` could
            // report `ServiceNotFound` for a service that exists.
            const remaining = [...candidates].filter(
              (node) => !exclude.has(node) || offers(table, node, service)
            )
            return noNodeFailure(result, remaining, failedDials, table, pool)
          })
        }
      })
    )

  return {
    connectTo: (service, address) => connectTo(pool, service, address),
    hasAlternativeNode: () => hasSeveralReadyNodes(table),
    hasReachedCloud: () => hasReachedCloud,
    select,
    selectNow
  } satisfies NodeSelector
})

/** If the picked node has disconnected meanwhile, releases the ticket without recording a failure. */
const selectionOf = (pool: ConnectionPool["Service"], ticket: Ticket): Selection | undefined => {
  const connection = pool.connected().get(ticket.node)
  if (connection === undefined) ticket.done({ _tag: "Refused" })
  return connection === undefined ? undefined : { connection, ticket }
}

/** Even a connection through memory can end, as by a timeout after the process was paused. */
const stayConnected = (pool: ConnectionPool["Service"], address: Address.Address) =>
  pool.connect(address).pipe(
    Effect.flatMap(({ closed }) => closed),
    Effect.ignore,
    Effect.andThen(Effect.sleep("1 second")),
    Effect.forever
  )

const connectTo = (
  pool: ConnectionPool["Service"],
  service: string,
  address: Address.Address
): Effect.Effect<Selection, CallError> => {
  // A batch names a node for each task, and an address that the pool knows needs no parsing.
  const checked = pool.nodeAt(address) ? Effect.succeed(address) : Address.checked(address)
  return Effect.mapBoth(Effect.flatMap(checked, pool.connect), {
    onSuccess: (connection) => ({ connection, ticket: undefined }),
    onFailure: (error) => combineDialErrors(service, [{ address, error }])
  })
}

/**
 * Mutations, writes and the requests of transactions prefer the leader, because it appends the writes and queues the
 * transactions that conflict.
 */
const prefersLeader = (service: string, isMutation = false) => {
  if (isMutation) return true
  const kind = databaseKindOf(service)
  return kind === "write" || kind === "transaction"
}

const makeProbe = (pool: ConnectionPool["Service"], service: string) => (node: NodeId) =>
  Effect.gen(function* () {
    const connection = yield* Effect.fromNullishOr(pool.connected().get(node))
    const load = yield* connection.probe(service)
    return { load, meanMs: load.meanMs }
  })

const leaderAsCandidates = (pool: ConnectionPool["Service"], table: NodeTable["Service"]) => {
  const leader = leaderOf(table, noNodes)
  return leader !== undefined && pool.connected().has(leader) ? new Set([leader]) : undefined
}

/** Dial errors which mean that nothing listens at the address, or that the server is not a Distri node. */
const notANodeTags: ReadonlySet<string> = new Set(["DialFailed", "FrameTooLarge"])

const offers = ({ nodes }: NodeTable["Service"], node: NodeId, service: string) =>
  SubscriptionRef.getUnsafe(nodes)
    .get(node)
    ?.info.services.some(({ name }) => name === service) === true

const noNodes: ReadonlySet<NodeId> = new Set()

const hasSeveralReadyNodes = (table: NodeTable["Service"]): boolean => {
  let readyCount = 0
  for (const { info, status } of SubscriptionRef.getUnsafe(table.nodes).values())
    if (status === "up" && info.state === "ready" && ++readyCount > 1) return true
  return false
}

/**
 * Finds a connected node that may be hiding `service`, because it lists only the services that this client
 * may call. The request is sent there anyway: its rejection says whether the service is missing or forbidden.
 */
const connectionToFilteringNode = (
  service: string,
  pool: ConnectionPool["Service"],
  table: NodeTable["Service"],
  exclude: ReadonlySet<NodeId>
) => {
  for (const [node, connection] of pool.connected()) {
    if (connection.filtersServices && !exclude.has(node) && !offers(table, node, service))
      return connection
  }
  return undefined
}

/**
 * For a node's handlers, finds a node that Placement cannot know. Reports omit the services for nodes, so each
 * node is tried for those, `own` first. And `own` serves its handlers while it drains.
 */
const connectionForNode =
  (own: NodeId): typeof connectionToFilteringNode =>
  (service, pool, table, exclude) => {
    const views = SubscriptionRef.getUnsafe(table.nodes)
    const isAdvertised = Array.from(views).some(
      ([node, { status }]) => status === "up" && offers(table, node, service)
    )
    const drainsWithIt = views.get(own)?.info.state === "draining" && offers(table, own, service)
    const candidates = isAdvertised
      ? drainsWithIt
        ? [own]
        : []
      : [own, ...pool.connected().keys()]
    const node = candidates.find((each) => !exclude.has(each) && pool.connected().has(each))
    return node === undefined ? undefined : pool.connected().get(node)
  }

/** The leader, according to the latest reports. Any other node would have to forward a write. */
const leaderOf = (table: NodeTable["Service"], exclude: ReadonlySet<NodeId>) => {
  for (const { info, status } of SubscriptionRef.getUnsafe(table.nodes).values()) {
    const { node, role, state } = info
    const isLeader = role === "leader" && state === "ready" && status === "up"
    if (isLeader && !exclude.has(node)) return node
  }
  return undefined
}

/**
 * Builds the failure for a call that found no node, from Placement's reasons and the failed dials. The
 * failure is permanent if the reachable nodes lack the service, have another protocol version, or reject this
 * client, unless an absent node is worth waiting for.
 */
const noNodeFailure = (
  { retryAfterMs, service, tried }: NoNodeAvailable,
  candidates: ReadonlyArray<NodeId>,
  failedDials: ReadonlyArray<Unreachable>,
  table: NodeTable["Service"],
  pool: ConnectionPool["Service"]
): AttemptFailed => {
  const nodes = SubscriptionRef.getUnsafe(table.nodes)
  const awaitsNode = AbsentNode.isWorthWaiting(service, nodes.values(), (node) =>
    pool.connected().has(node)
  )
  const services = candidates.flatMap((node) => nodes.get(node)?.info.services ?? [])
  const offered = [...new Set(services.map(({ name }) => name))]
  if (offered.length > 0 && !offered.includes(service) && !awaitsNode) {
    return toAttemptFailed(new ServiceNotFound({ service, offered }), { permanent: true })
  }
  const dialError = combineDialErrors(service, failedDials)
  if (candidates.length === 0 && dialError._tag !== "CloudUnreachable")
    return toAttemptFailed(dialError, { permanent: true })
  // For a node that was dialled, report the dial error instead of Placement's "is not connected".
  const dialled = new Set<string>(failedDials.map(({ address }) => address))
  const notDialled = tried.filter(({ node }) => !dialled.has(nodes.get(node)?.info.address ?? ""))
  return toAttemptFailed(
    new CloudUnreachable({ service, tried: [...notDialled, ...describeDials(failedDials)] }),
    {
      permanent: false,
      awaitsNode,
      ...(retryAfterMs !== undefined && { retryAfterMs })
    }
  )
}

const toAttemptFailed = (
  error: CallError,
  outcome: Omit<Extract<Outcome, { _tag: "NoNodeAvailable" }>, "_tag">
) => new AttemptFailed(/* node */ undefined, { _tag: "NoNodeAvailable", ...outcome }, error)

/**
 * Combines failed dials into one error: `NotAuthorized` if the running nodes reject this client,
 * `VersionMismatch` if all have another protocol version, and otherwise `CloudUnreachable` with each dial
 * error.
 */
const combineDialErrors = (
  service: string,
  failedDials: ReadonlyArray<Unreachable>
): CloudUnreachable | NotAuthorized | VersionMismatch => {
  // Only a permanent handshake rejection counts. `passes` means that the rejection is temporary.
  const rejection = failedDials.find(
    ({ error }) => error._tag === "HelloRefused" && error.passes !== true
  )?.error
  if (
    rejection?._tag === "HelloRefused" &&
    failedDials.every(({ error }) => error._tag === "HelloRefused" || error._tag === "DialFailed")
  )
    return new NotAuthorized({ service, reason: rejection.reason })
  const mismatch = failedDials.find(({ error }) => error._tag === "VersionMismatch")?.error
  return mismatch?._tag === "VersionMismatch" &&
    failedDials.every(({ error }) => error._tag === "VersionMismatch")
    ? mismatch
    : new CloudUnreachable({ service, tried: describeDials(failedDials) })
}

const describeDials = (failedDials: ReadonlyArray<Unreachable>): CloudUnreachable["tried"] =>
  failedDials.map(({ address, error }) => ({ node: address, why: error.message }))
