/**
 * A workload in which peers grant, change, revoke and view at random under faults, and the checks of their
 * results. `simulate cloud --peers` runs it.
 */
import { Client, Database, type GrantId, type GrantStatus, Peer } from "@distri/core"
import type { Disk } from "@distri/log/storage/Disk"
import { TakeView } from "@distri/core/peer/Protocol"
import * as Arr from "effect/Array"
import * as Clock from "effect/Clock"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Random from "effect/Random"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import { randomId } from "../../../core/src/peer/bytes.ts"
import { Sim, SimPeer } from "../../src/index.ts"
import { type CloudRun, cloudOptions } from "../cloud/cloud.ts"
import { peerNode } from "./node.ts"

/** `views`: the limit that the call sets on `grant`, even if no reply arrives. */
interface Input {
  readonly call: string
  readonly grant?: GrantId
  readonly views?: number
}

/** The state of a grant in one reply. With `nonce`, the reply allowed view number `used`. */
interface Fact {
  readonly grant: GrantId
  readonly used: number
  readonly nonce?: string
  readonly hasEnded?: boolean
}
type Output = ReadonlyArray<Fact & { readonly fromMs: number; readonly toMs: number }>
type PeerClient = Sim.Client<Input, Output>

const viewsAtFirst = 3
const pictureOf = (owner: string) => Buffer.alloc(2000, owner)
const nowMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1e6)
const factOf = ({ id, state, used }: GrantStatus): Fact => ({
  grant: id,
  used,
  hasEnded: state !== "active"
})
const pick = <A>(all: ReadonlyArray<A>) =>
  Effect.flatMap(Random.shuffle(all), (mixed) => Effect.fromOption(Arr.head(mixed)))

/** Errors that no node or network fault can cause. */
const impossible = [
  "BadSignature",
  "WrongKind",
  "GrantUnusable",
  "ContentDamaged",
  "ContentReplaced",
  "ServiceFailed",
  "InvalidPayload",
  "DiskFailed"
]
const tolerant = <A, E extends { readonly _tag: string }, R>(effect: Effect.Effect<A, E, R>) =>
  effect.pipe(
    Effect.catch((error) =>
      impossible.includes(error._tag) ? Effect.die(error) : Effect.sleep(100)
    )
  )

const step = Effect.fnUntraced(function* (client: PeerClient) {
  const peer = yield* Peer
  const { call } = yield* Client
  const record = <E, R>(input: Input, facts: Effect.Effect<ReadonlyArray<Fact>, E, R>) =>
    client.call(
      input,
      Effect.map(Effect.all([nowMs, facts, nowMs]), ([fromMs, all, toMs]) =>
        all.map((fact) => ({ ...fact, fromMs, toMs }))
      )
    )
  const oneOf = Effect.fnUntraced(function* (list: "sharedImages" | "availableResources") {
    let all: ReadonlyArray<GrantStatus> = []
    yield* record(
      { call: list },
      Effect.map(peer[list], (found) => (all = found).map(factOf))
    )
    return yield* pick(all)
  })

  yield* Effect.sleep(yield* Random.nextIntBetween(0, 800))
  const action = yield* pick([
    "grant",
    "grant",
    "change",
    "revoke",
    "race",
    "race",
    "race",
    "access",
    "access"
  ])
  if (action === "grant") {
    const { id } = yield* pick(yield* Stream.runCollect(peer.fetchPeers))
    const expires = yield* pick([null, null, DateTime.add(yield* DateTime.now, { seconds: 5 })])
    yield* peer.grantResource(id, "picture", viewsAtFirst, { expires })
  } else if (action === "change" || action === "revoke") {
    const { id: grant } = yield* oneOf("sharedImages")
    const change =
      action === "revoke" ? { revoke: true } : { views: yield* Random.nextIntBetween(1, 8) }
    yield* record(
      { call: action, grant, ...change },
      Effect.map(peer.updatePermissions(grant, change), (status) => [factOf(status)])
    )
  } else if (action === "race") {
    const { id: grant } = yield* oneOf("availableResources")
    const nonces = yield* Effect.replicateEffect(randomId, 2)
    const take = (nonce: string) =>
      tolerant(
        Effect.map(call(TakeView, { grant, nonce }, { timeout: "10 seconds" }), ({ used }) => ({
          grant,
          nonce,
          used
        }))
      )
    const answers = Effect.forEach([...nonces, ...nonces, ...nonces], take, { concurrency: 4 })
    yield* record(
      { call: action, grant },
      Effect.map(answers, (all) => all.flatMap((one) => one ?? []))
    )
  } else {
    const { owner, ownerName } = yield* oneOf("availableResources")
    const viewed = Effect.filterOrElse(
      peer.accessResource(owner, "picture"),
      ({ bytes }) => pictureOf(ownerName).equals(bytes),
      () => Effect.die("another picture")
    )
    yield* record(
      { call: action },
      Effect.as(Effect.timeout(viewed, yield* pick([300, 20_000, 20_000])), [])
    )
  }
})

/** Runs a peer until it restarts from its folder. */
const life = (client: PeerClient) =>
  Effect.gen(function* () {
    yield* (yield* Peer).publishInfo([{ name: "picture", bytes: pictureOf(client.name) }])
    return yield* Effect.forever(tolerant(step(client)))
  }).pipe(
    Effect.provide(
      SimPeer.layer({ name: client.name, seeds: client.nodes, direct: client.number !== 1 })
    ),
    Effect.timeout(14_000 + 3000 * (client.number % 3)),
    tolerant
  )

/** Checks that, after recovery, a new grant allows a view over the relay. */
const verify = ({ name, nodes }: PeerClient) =>
  Effect.gen(function* () {
    const { accessResource, grantResource, id, publishInfo } = yield* Peer
    yield* publishInfo([{ name: "picture", bytes: pictureOf(name) }])
    yield* grantResource(id, "picture", 1)
    yield* accessResource(id, "picture")
  }).pipe(Effect.provide(SimPeer.layer({ name, seeds: nodes, direct: false })))

/** Checks this node's replica twice a second. A logged error fails the run. */
const auditShares = Effect.gen(function* () {
  const { documents, time, version } = yield* Database
  const all = (name: string) =>
    Effect.map(
      documents.read({ collection: `distri--${name}` }, { consistency: "local", limit: 1000 }),
      ({ found }) => found.map(({ document }): any => document)
    )
  const [before, logMs, grants, shares, views, after] = yield* Effect.all([
    version,
    time!,
    all("grants"),
    all("shares"),
    all("views"),
    version
  ])
  if (before !== after) return
  const active = grants.filter(
    ({ quota }) =>
      !quota.isRevoked && quota.used < quota.limit && (quota.expiresMs ?? Infinity) > logMs
  )
  const [expected, found] = [active, shares].map((some) => some.map(({ _id }) => _id).join())
  if (expected !== found)
    yield* Effect.logError(`PE6: the active grants are ${expected}, and the shares ${found}`)
  if (views.some(({ until }) => until > logMs + 120_000))
    yield* Effect.logError("PE6: a share is kept for more than 2 minutes")
}).pipe(Effect.ignore, Effect.repeat(Schedule.spaced(500)), Effect.forkScoped)

/** A check of any two facts about one grant. `limit`: the highest limit that its owner ever requested. */
const rule = (
  id: string,
  isBroken: (one: Output[number], other: Output[number], limit: number) => boolean
) =>
  Sim.invariant<Input, Output>(
    id,
    ({ history }) => {
      const facts = history().flatMap(({ outcome }) => outcome?.value ?? [])
      for (const [grant, all] of Object.entries(Arr.groupBy(facts, (fact): string => fact.grant))) {
        const limit = Math.max(
          viewsAtFirst,
          ...history().map(({ input }) => (input.grant === grant ? (input.views ?? 0) : 0))
        )
        const pair = Arr.cartesian(all, all).find(([one, other]) => isBroken(one, other, limit))
        if (pair !== undefined) return JSON.stringify(pair)
      }
      return undefined
    },
    "end"
  )

const rules = [
  rule(
    "PE1",
    (one, other, limit) =>
      one.used > limit ||
      (one.hasEnded === true && other.used > one.used) ||
      (one.nonce !== undefined &&
        other.nonce !== undefined &&
        one.nonce !== other.nonce &&
        one.used === other.used)
  ),
  rule(
    "PE2",
    (one, other) => one.nonce !== undefined && one.nonce === other.nonce && one.used !== other.used
  ),
  rule(
    "PE5",
    (one, other) =>
      one.toMs < other.fromMs &&
      (other.used < one.used || (one.hasEnded === true && other.hasEnded !== true))
  )
]

export const peerOptions = (run: CloudRun): Sim.Options<Input, Output, Disk> => ({
  ...cloudOptions({ ...run, hasDisk: true }),
  node: (node) => Layer.provideMerge(Layer.effectDiscard(auditShares), peerNode(node)),
  client: (client) => client.untilEnd(life(client)),
  verify,
  check: [Sim.noStalls, Sim.noErrors, Sim.stateMachinesAgree, ...rules]
})
