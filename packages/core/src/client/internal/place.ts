/**
 * Finds the node for the next attempt of a call, and a connection to it.
 *
 * `now` says at once where nothing has to be waited for, as for nearly all calls. `later` probes and
 * dials: a node is taken from those that are connected, and while none of them will do, one more is
 * dialled.
 */
import * as Effect from "effect/Effect"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { NodeTable } from "../../nodes/NodeTable.ts"
import { NoNodeAvailable, Placement, type Ticket } from "../../nodes/Placement.ts"
import type { NodeId } from "../../rpc/UpdateInfo.ts"
import type { ClientConnection } from "../../rpc/ClientConnection.ts"
import { isWrite } from "../../database/DatabaseServices.ts"
import { NotAuthorized, ServiceNotFound, type VersionMismatch } from "../../rpc/RpcError.ts"
import * as Address from "../../transport/Address.ts"
import { type CallError, CloudUnreachable } from "../CallError.ts"
import { ConnectionPool, type Unreachable } from "../../nodes/ConnectionPool.ts"
import { Missed } from "./missed.ts"

/** Where an attempt goes. The ticket counts as a request under way until it is done. */
export interface Place {
  readonly to: ClientConnection
  readonly ticket: Ticket | undefined
}

export const make = Effect.gen(function* () {
  const links = yield* ConnectionPool
  const table = yield* NodeTable
  const placement = yield* Placement
  const scope = yield* Effect.scope
  /** Some node was connected once, or took a connection and was too busy to speak. */
  let reached = false

  const probe = (service: string) => (node: NodeId) =>
    Effect.gen(function* () {
      const to = yield* Effect.fromNullishOr(links.connected().get(node))
      const load = yield* to.probe(service)
      return { load, meanMs: load.meanMs }
    })

  const placeOf = (ticket: Ticket): Place | undefined => {
    const to = links.connected().get(ticket.node)
    if (to === undefined) ticket.done({ _tag: "Refused" })
    return to === undefined ? undefined : { to, ticket }
  }

  const connectedLeader = () => {
    const leader = leaderOf(table, nobody)
    return leader !== undefined && links.connected().has(leader) ? new Set([leader]) : undefined
  }

  const now = (service: string, nowMs: number): Place | undefined => {
    const candidates = isWrite(service) ? connectedLeader() : links.connected()
    if (candidates === undefined) return undefined
    const ticket = placement.pickNow?.(service, candidates, nowMs)
    return ticket === undefined ? undefined : placeOf(ticket)
  }

  /** Interrupted only while it waits, or a ticket would count for ever. */
  const later = (service: string, exclude: ReadonlySet<NodeId>): Effect.Effect<Place, Missed> =>
    Effect.uninterruptibleMask((restore) =>
      Effect.gen(function* () {
        const among = Effect.fnUntraced(function* (candidates: ReadonlySet<NodeId>) {
          const picked = yield* Effect.result(
            restore(placement.pick(service, { exclude, candidates, probe: probe(service) }))
          )
          if (picked._tag === "Failure") return picked.failure
          return placeOf(picked.success) ?? new NoNodeAvailable({ service, tried: [] })
        })
        while (true) {
          const candidates = new Set(links.connected().keys())
          reached ||= candidates.size > 0
          const leader = isWrite(service) ? leaderOf(table, exclude) : undefined
          if (leader !== undefined && candidates.has(leader)) {
            const place = yield* among(new Set([leader]))
            if (!(place instanceof NoNodeAvailable)) return place
          } else if (leader !== undefined) {
            // The next write goes there; this one does not wait for the connection.
            yield* restore(Effect.forkIn(Effect.ignore(links.node(leader)), scope))
          }
          const place = yield* among(candidates)
          if (!(place instanceof NoNodeAvailable)) return place
          const teller = tellerOfPart(service, links, table, exclude)
          if (teller !== undefined) return { to: teller, ticket: undefined }
          yield* Effect.mapError(restore(links.another(exclude)), (others) => {
            reached ||= others.some(({ why }) => !isNoNode.has(why._tag))
            for (const node of exclude) candidates.delete(node)
            return nobodyLeft(place, candidates, others, table)
          })
        }
      })
    )

  /** The node at this address, which the caller has chosen. */
  const at = (service: string, address: Address.Address): Effect.Effect<Place, CallError> =>
    Effect.mapBoth(Effect.flatMap(Address.checked(address), links.to), {
      onSuccess: (to) => ({ to, ticket: undefined }),
      onFailure: (why) => unreachable(service, [{ address, why }])
    })

  return { at, hasChoice: () => hasChoiceIn(table), isReached: () => reached, later, now }
})

export type Places = Effect.Success<typeof make>

/** Nothing listens there, or another kind of server does. */
const isNoNode: ReadonlySet<string> = new Set(["DialFailed", "FrameTooLarge"])

/** What leaves no hope for a process that one node refuses. */
const refusesOrIsGone: ReadonlySet<string> = new Set(["DialFailed", "HelloRefused"])

const nobody: ReadonlySet<NodeId> = new Set()

/** Whether more than one node could take a request. */
const hasChoiceIn = (table: NodeTable["Service"]): boolean => {
  let ready = 0
  for (const { info, status } of SubscriptionRef.getUnsafe(table.nodes).values())
    if (status === "up" && info.state === "ready" && ++ready > 1) return true
  return false
}

/**
 * A node that keeps quiet about services which this client may not call, and says nothing of this one: it is
 * asked, and says why, so that no other has to be tried.
 */
const tellerOfPart = (
  service: string,
  links: ConnectionPool["Service"],
  { nodes }: NodeTable["Service"],
  exclude: ReadonlySet<NodeId>
) => {
  const views = SubscriptionRef.getUnsafe(nodes)
  for (const [node, link] of links.connected()) {
    const told = views.get(node)?.info.services
    if (link.tellsPart && !exclude.has(node) && !told?.some(({ name }) => name === service))
      return link
  }
  return undefined
}

/** A write goes to who leads the log, as far as anybody knows; any other node would forward it. */
const leaderOf = (table: NodeTable["Service"], exclude: ReadonlySet<NodeId>) => {
  for (const { info, status } of SubscriptionRef.getUnsafe(table.nodes).values()) {
    const { node, role, state } = info
    const leads = role === "leader" && state === "ready" && status === "up"
    if (leads && !exclude.has(node)) return node
  }
  return undefined
}

/**
 * Nobody is left, as placement says of those that are connected, and the other addresses of theirs.
 * It is final when the reachable nodes lack the service, or speak another version.
 */
const nobodyLeft = (
  { retryAfterMs, service, tried }: NoNodeAvailable,
  candidates: ReadonlySet<NodeId>,
  others: ReadonlyArray<Unreachable>,
  table: NodeTable["Service"]
): Missed => {
  const views = SubscriptionRef.getUnsafe(table.nodes)
  const services = Array.from(candidates).flatMap((node) => views.get(node)?.info.services ?? [])
  const offered = [...new Set(services.map(({ name }) => name))]
  if (offered.length > 0 && !offered.includes(service)) {
    return missed(new ServiceNotFound({ service, offered }), { final: true })
  }
  const error = unreachable(service, others)
  if (candidates.size === 0 && error._tag !== "CloudUnreachable")
    return missed(error, { final: true })
  // What an address answered says more of its node than that it is not connected.
  const dialled = new Set<string>(others.map(({ address }) => address))
  const placed = tried.filter(({ node }) => !dialled.has(views.get(node)?.info.address ?? ""))
  return missed(new CloudUnreachable({ service, tried: [...placed, ...answers(others)] }), {
    final: false,
    ...(retryAfterMs !== undefined && { retryAfterMs })
  })
}

const missed = (
  error: CallError,
  outcome: { readonly final: boolean; readonly retryAfterMs?: number }
) => new Missed(undefined, { _tag: "NobodyLeft", ...outcome }, error)

/** What each address answered; when all speak another version, or refuse this process, just that. */
const unreachable = (
  service: string,
  others: ReadonlyArray<Unreachable>
): CloudUnreachable | NotAuthorized | VersionMismatch => {
  const refused = others.find(({ why }) => why._tag === "HelloRefused" && why.passes !== true)?.why
  if (
    refused?._tag === "HelloRefused" &&
    others.every(({ why }) => why === refused || refusesOrIsGone.has(why._tag))
  )
    return new NotAuthorized({ service, reason: refused.reason })
  const mismatch = others.find(({ why }) => why._tag === "VersionMismatch")?.why
  return mismatch?._tag === "VersionMismatch" &&
    others.every(({ why }) => why._tag === "VersionMismatch")
    ? mismatch
    : new CloudUnreachable({ service, tried: answers(others) })
}

const answers = (others: ReadonlyArray<Unreachable>): CloudUnreachable["tried"] =>
  others.map(({ address, why }) => ({ node: address, why: why.message }))
