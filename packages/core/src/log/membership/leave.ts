import type { IncarnationId } from "@distri/raft/IncarnationId"
import { members } from "@distri/raft/membership/Configuration"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { JoinLog, type JoinQuestion, LeaveLog } from "../LogServices.ts"
import { callAt, nodeAt, type RaftTransport } from "../RaftTransport.ts"
import { type ClusterId, LogId, Unavailable } from "../ReplicatedLog.ts"
import { meshMax } from "./pure/PollTargets.ts"
import { nodeOf } from "./pure/VoterPolicy.ts"
import type { Core } from "../raft/RaftNode.ts"
import type { Steward } from "./autopilot.ts"

const lookEvery = Schedule.spaced("20 millis")
/** A successor that has not taken over by then never will. */
const handOverMax = "1500 millis"
const removeMax = "5 seconds"
const tellMax = "300 millis"
/** The successor may have to fetch all that there is. */
const succeedMax = "30 seconds"
/** A voter that was not heard for so long does not count as one that answers. */
export const presentMs = 2000

/** Ends as soon as `holds` does. */
export const until = (holds: () => boolean): Effect.Effect<void> =>
  Effect.asVoid(Effect.repeat(Effect.sync(holds), { until: (held) => held, schedule: lookEvery }))

const unavailable = (reason: Unavailable["reason"]) => Effect.fail(new Unavailable({ reason }))

/**
 * Another voter leads when this ends, if this node did. The one that has most is asked first, and last
 * one that is about to leave too.
 */
export const handOver = ({
  core,
  nowMs,
  steward
}: Pick<Options, "core" | "nowMs" | "steward">): Effect.Effect<void, Unavailable> =>
  Effect.suspend(() => {
    const found = core()
    if (found === undefined || !found.leads) return Effect.void
    const { configuration, progress } = found.view
    const now = nowMs()
    const successors = progress
      .filter(({ id }) => id !== found.id && configuration.voters.includes(id))
      .filter(({ id }) => now - (found.heardMs.get(id) ?? -Infinity) < presentMs)
      .toSorted(
        (a, b) =>
          Number(steward.isLeaving(a.id)) - Number(steward.isLeaving(b.id)) || b.match - a.match
      )
    return Effect.andThen(
      Effect.forEach(successors, ({ id }) => offerTo(found, id), { discard: true }),
      () => (found.leads ? unavailable("NoQuorum") : Effect.void)
    )
  })

const offerTo = (core: Core, to: IncarnationId): Effect.Effect<void> =>
  Effect.suspend(() => {
    if (!core.leads) return Effect.void
    core.input({ _tag: "TransferRequested", to })
    const isDone = until(() => !core.leads)
    return Effect.asVoid(Effect.timeoutOption(isDone, handOverMax))
  })

/** The leader takes out whatever memory `gone` has in the log, and waits for it. */
export const remove = (
  { core, steward }: Pick<Options, "core" | "steward">,
  gone: string
): Effect.Effect<void, Unavailable> =>
  Effect.suspend(() => {
    const found = core()
    if (found === undefined || !found.leads) return unavailable("NoLeader")
    const { voters } = found.view.configuration
    const ids = () => membersOf(found, gone)
    if (voters.length === 1 && ids().includes(voters[0]!)) return unavailable("NoQuorum")
    for (const member of ids()) steward.leaving(member)
    return until(() => ids().length === 0 || !found.leads).pipe(
      Effect.timeoutOrElse({ duration: removeMax, orElse: () => unavailable("NoQuorum") }),
      Effect.andThen(() => (ids().length === 0 ? Effect.void : unavailable("NoLeader")))
    )
  })

const membersOf = ({ view }: Core, node: string): ReadonlyArray<IncarnationId> =>
  members(view.configuration).filter((member) => nodeOf(member) === node)

/**
 * This node asks the others to go on without it, again and again for a while. Where that fails it stays,
 * and the nodes that were told meanwhile that it leaves let it come back.
 */
export const leave = (options: Options): Effect.Effect<void, Unavailable> =>
  Effect.tapError(end(options), () =>
    Effect.suspend(() => {
      options.leaves(false)
      options.steward.stays(options.id)
      return tellAll(options, false)
    })
  )

/** As `leave`, of a node that ends in any case. */
export const end = (options: Options): Effect.Effect<void, Unavailable> =>
  Effect.suspend(() => {
    const { core, id, leaves } = options
    const voters = core()?.view.configuration.voters ?? []
    const isOnly = voters.length === 1 && voters[0] === id
    const sinceMs = options.nowMs()
    leaves(true)
    if (voters.length === 0) return tellAll(options, true)
    const asks = Effect.andThen(Effect.ignore(handOver(options)), askToLeave(options)).pipe(
      Effect.retry({
        schedule: Schedule.spaced("100 millis"),
        times: 50,
        while: () => !options.isAlone() && (isOnly || hasOthers(options))
      })
    )
    return tellAll(options, true).pipe(
      Effect.andThen(isOnly ? succession(options, sinceMs) : Effect.void),
      Effect.andThen(asks)
    )
  })

/** Whether a node is there that stays: where all are gone or end too, none can let this one go. */
const hasOthers = ({ core, id, nowMs, steward }: Options): boolean => {
  const found = core()
  const voters = found?.view.configuration.voters ?? []
  const isThere = (voter: IncarnationId) =>
    nowMs() - (found?.heardMs.get(voter) ?? -Infinity) < presentMs
  return (
    steward.hasHeir ||
    voters.some((voter) => voter !== id && !steward.isLeaving(voter) && isThere(voter))
  )
}

/** The only voter gives its vote to another node. */
const succession = (options: Options, sinceMs: number): Effect.Effect<void, Unavailable> =>
  Effect.suspend(() => {
    const { core, id, steward } = options
    steward.leaving(id)
    const isMember = () => membersOf(core()!, nodeOf(id)).includes(id)
    return awaitHeir(options, sinceMs).pipe(
      Effect.andThen(until(() => !isMember() || !steward.hasHeir)),
      Effect.timeoutOption(succeedMax),
      Effect.andThen(Effect.suspend(() => (isMember() ? unavailable("NoQuorum") : Effect.void)))
    )
  })

/** What is only in memory is worth a wait: a node that is not there may be about to start again. */
const awaitHeir = (
  { durability, isAlone, peers, steward }: Options,
  sinceMs: number
): Effect.Effect<void> =>
  Effect.flatMap(durability === "memory" ? peers.known : Effect.succeed([]), (awaited) => {
    const allStop = () =>
      awaited.every((address) => steward.stopsToo(nodeAt(peers, address) ?? address, sinceMs))
    return until(() => steward.hasHeir || isAlone() || allStop())
  })

/**
 * The next leader must not take an earlier question of this node for one that still stands, and
 * bring it back; nor let it go when it has stayed. In a large cloud only connected nodes were asked lately.
 */
const tellAll = (
  { cluster, durability, id, peers }: Options,
  leaves: boolean
): Effect.Effect<void> =>
  Effect.flatMap(peers.known, (addresses) =>
    Effect.forEach(
      addresses.filter(
        (at) => addresses.length < meshMax || peers.isConnected?.(nodeAt(peers, at) ?? at) !== false
      ),
      (address) =>
        callAt(peers, address)(JoinLog, { cluster, id, durability, leaves }).pipe(
          Effect.timeoutOption(tellMax),
          Effect.ignore
        ),
      { concurrency: "unbounded", discard: true }
    )
  )

const askToLeave = ({
  cluster,
  core,
  id,
  leader,
  peers
}: Options): Effect.Effect<void, Unavailable> =>
  Effect.suspend((): Effect.Effect<void, Unavailable> => {
    const found = core()
    if (found === undefined) return Effect.void
    const node = nodeOf(id)
    const said = leader()
    // What others said last may be of the time when this node led: then its successor does now.
    const [successor = id] = found.view.configuration.voters
    const to = said === undefined || said === node ? nodeOf(successor) : said
    if (to === node) return unavailable("NoLeader")
    return peers
      .call(to)(LeaveLog, { cluster, log: LogId.make(found.log), node })
      .pipe(
        Effect.catchTag("LinkFailed", () => unavailable("NoLeader")),
        Effect.catchTag(["LogRegressed", "WrongCluster"], ({ _tag }) => unavailable(_tag))
      )
  })

interface Options {
  readonly cluster: ClusterId
  readonly durability: JoinQuestion["durability"]
  readonly id: IncarnationId
  readonly core: () => Core | undefined
  /** The node that leads, as far as this one knows. */
  readonly leader: () => string | undefined
  readonly nowMs: () => number
  readonly peers: RaftTransport["Service"]
  readonly steward: Steward
  /** Where the other nodes should be, all is refused. */
  readonly isAlone: () => boolean
  /** Whether from now on this node does not ask to be a member. */
  readonly leaves: (isLeaving: boolean) => void
}
