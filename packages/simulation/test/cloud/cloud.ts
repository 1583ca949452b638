/** Builds the simulation of a whole cloud: CloudNodes, client workloads and checks. */
import { Client } from "@distri/core/Client"
import { CloudNode } from "@distri/core/CloudNode"
import type { Disk } from "@distri/log/storage/Disk"
import { Database } from "@distri/database/node/Database"
import type * as Service from "@distri/rpc/service/Service"
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Struct from "effect/Struct"
import type { Fault } from "../../src/program/Fault.ts"
import type { FaultPlan } from "../../src/program/FaultPlan.ts"
import * as Sim from "../../src/Sim.ts"
import { type Input, model, type Output } from "./model.ts"
import { drawProfile, type Profile } from "./profile.ts"
import { versionsAreFresh } from "./versions.ts"
import { watchDuring } from "./watcher.ts"
import { type CloudClient, createAll, makeRound } from "./workload.ts"

export interface CloudRun {
  readonly seed: number
  readonly interleave?: number
  readonly nodes: number
  readonly seconds: number
  /** How long the clients go on after the faults. Default 20 s. */
  readonly livenessPhase?: Duration.Input
  /** Default: as many as the seed draws. */
  readonly clients?: number
  readonly rounds?: number
  /** Nodes keep their log on a disk. Default: in memory. */
  readonly hasDisk?: boolean
  /** The clients are peers, and the nodes have disks: see `peerOptions`. */
  readonly hasPeers?: boolean
  /** The clients run transactions: see `bankOptions`. */
  readonly hasTransactions?: boolean
  readonly faults: FaultPlan | ReadonlyArray<Fault>
}

/** Keyed by the values of `--kinds`. */
export const faultKinds = {
  partitions: { partitions: true },
  slowness: { slowness: true },
  resets: { resets: true },
  crashes: { crashes: true },
  blackouts: { blackouts: true },
  lostDisks: { lostDisks: true },
  restarts: { restarts: true },
  moves: { moves: true },
  pauses: { pauses: true },
  clocks: { clocks: true },
  fullDisks: { fullDisks: true },
  slowLookups: { slowLookups: true },
  /** These faults may also occur during bootstrap. */
  early: { fromMs: 0 }
} as const satisfies Record<string, FaultPlan>

export const isFaultKind = (name: string): name is keyof typeof faultKinds =>
  Object.hasOwn(faultKinds, name)

const defaultKinds = "partitions,slowness,resets,crashes,restarts,moves,pauses,clocks,slowLookups"

/** Blackouts need disks: an in-memory cloud cannot survive a power loss on all nodes. */
export const defaultKindsOf = (hasDisk: boolean): string =>
  hasDisk ? `${defaultKinds},blackouts,fullDisks` : defaultKinds

/** Without faults, bootstrap has finished by this time. */
export const foundedMs = 6_000

class Services extends RpcGroup.make() {}

/** Small segments save memory on the simulated disk, and make a run use several segments. */
const segmentBytes = 256 * 1024

/** A node of the run that serves `services`. */
export const nodeOf =
  <Rpcs extends Service.Any>({ hasDisk = false }: CloudRun, services: RpcGroup.RpcGroup<Rpcs>) =>
  ({ address, name, others }: Sim.Node) =>
    CloudNode.layer(services, {
      name,
      listen: address,
      seeds: others,
      ...(hasDisk && { data: "cloud", log: { segmentBytes } })
    })

const program = (profile: Profile) => (client: CloudClient) =>
  Effect.gen(function* () {
    yield* createAll
    const rounds = client.untilEnd(yield* makeRound(client, profile))
    yield* client.number < profile.watchers ? watchDuring(rounds) : rounds
  }).pipe(Effect.provide(Client.layer({ seeds: client.nodes })))

/** Checks that the recovered cloud accepts writes and reads them back. */
const verify = (client: CloudClient) =>
  Effect.gen(function* () {
    const { documents } = yield* Client
    yield* documents.execute({ _tag: "CreateCollection", collection: "verified" } as never)
    yield* documents.execute({
      _tag: "AddDocument",
      collection: "verified",
      document: { _id: "x" }
    })
    const found = yield* documents.get("verified", "x")
    if (found._tag === "None") yield* Effect.die("a document that was added is not there")
  }).pipe(Effect.provide(Client.layer({ seeds: client.nodes })))

const digest = Effect.gen(function* () {
  const { digest: of, version } = yield* (yield* Database).digest
  return `${of} at ${version}`
})

/**
 * In memory, or with disk loss, a crash loses a voter permanently. Allow it only if the leader reports that
 * the cloud survives another failure, and all voters are running.
 */
const canLose: NonNullable<Sim.Options<Input, Output>["canLose"]> = (_node, running) => {
  const standings = Array.from(running.values(), (services) =>
    Effect.runSync(Context.get(services, CloudNode).stats)
  )
  const leader = standings.find(({ role }) => role === "leader")
  const present = new Set<string>(standings.map(({ node }) => node))
  return (
    leader !== undefined &&
    leader.survives > 0 &&
    leader.voters.every((voter) => present.has(voter))
  )
}

/** In memory, the first crash is allowed at any time, even during bootstrap. */
const canLoseInMemory: typeof canLose = (node, running, ended) =>
  ended === 0 || canLose(node, running, ended)

const losesDisks = (faults: CloudRun["faults"]): boolean =>
  "lostDisks" in faults
    ? faults.lostDisks === true
    : Array.isArray(faults) && faults.some((fault) => fault.kind === "crash" && fault.losesDisk)

export const cloudOptions = (run: CloudRun): Sim.Options<Input, Output, Disk> => {
  const profile = drawProfile(run.seed)
  const { seconds, hasDisk = false, clients = profile.clients } = run
  return {
    ...Struct.omit(run, ["seconds", "hasDisk", "hasPeers", "hasTransactions"]),
    clients,
    duration: seconds * 1_000,
    node: nodeOf(run, Services),
    ...(hasDisk ? { hardware: Sim.disks } : { canLose: canLoseInMemory }),
    ...(hasDisk && losesDisks(run.faults) && { canLose }),
    client: program(profile),
    verify,
    digest,
    check: [
      Sim.noStalls,
      Sim.noErrors,
      Sim.linearizable(model),
      versionsAreFresh,
      Sim.stateMachinesAgree
    ]
  }
}
