/** The nodes and the writer of the archive simulation. */
import { Client, CloudNode, Collection, Database, db, Disk, Mutation, Storage } from "@distri/core"
import * as NodePart from "@distri/features/node/NodePart"
import type { State } from "@distri/store/state/State"
import { Cause, Context, DateTime, Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { RenewalMs } from "../../../features/src/backup/claim.ts"
import { replaceFile } from "../../../log/src/storage/dataFolder.ts"
import type * as Sim from "../../src/Sim.ts"
import type { Random } from "../../src/random/Random.ts"

/** The node that compacts its log in a profile with `deposes`. */
export const compacting = "n1"

export const drawProfile = (random: Random) => {
  const crons = ["*/15 * * * * *", "* * * * *", "0 3 1 6 *"]
  const deposes = random.chance(0.3)
  return {
    /** The first cloud goes through `deposal.ts`. */
    deposes,
    nodes: deposes ? 3 : random.pick([1, 3, 3]),
    /** The nodes retain only a few seconds of the log, so that an outage causes a gap. */
    compacts: deposes || random.chance(0.4),
    cron: random.pick(deposes ? crons.slice(0, 2) : crons),
    keep: random.pick([1, 2, 7]),
    /** A restored cloud owns the storage after ten times as long. */
    renewalMs: random.pick([2000, 60_000])
  }
}
export type Profile = ReturnType<typeof drawProfile>

export class Notes extends Collection.make("notes", {
  document: Schema.Struct({
    _id: Schema.String,
    text: Schema.String,
    until: Schema.optionalKey(Schema.Date)
  }),
  expires: "until"
}) {}

class Save extends Mutation.make("Save", {
  payload: Schema.Struct({ id: Schema.String, text: Schema.String })
}) {}

const save = Save.toLayer(function* ({ id, text }) {
  yield* db(Notes).update(id, { set: { text } }, { upsert: true })
})

export interface Setup {
  readonly profile: Profile
  readonly storage: Storage["Service"]
  /** The cloud begins with this backup. */
  readonly backup: Uint8Array | undefined
  readonly abandon: string | undefined
  /** The node has refused to start, or has stopped itself. */
  readonly onStop: (message: string) => void
  readonly onState: (state: State) => void
}

export const node = (
  { address, name, others }: Sim.Node,
  { abandon, backup, onState, onStop, profile, storage }: Setup
) => {
  const { cron, deposes, keep, renewalMs } = profile
  const compacts = deposes ? name === compacting : profile.compacts
  const observe = Layer.effectDiscard(Database.useSync(({ host }) => host!.onState(onState)))
  const report = (defect: unknown) => Effect.sync(() => onStop(String(defect)))
  return CloudNode.layer(RpcGroup.make(Save), {
    name,
    listen: address,
    seeds: others,
    data: "/data",
    restore: backup && "/saved/backup",
    abandon,
    collections: [Notes],
    log: { segmentBytes: 65_536, ...(compacts && { retainedMaxBytes: 6000 }) },
    storage: Layer.succeed(Storage, storage),
    backup: { cron, zone: "UTC", keep, continuous: true }
  }).pipe(
    Layer.provide([
      save,
      NodePart.layer("expose", { handlers: observe }),
      Layer.succeed(RenewalMs, renewalMs),
      Layer.effectDiscard(backup === undefined ? Effect.void : saveBackup(backup))
    ]),
    Layer.tap((context) =>
      Effect.forkDetach(Effect.catchDefect(Context.get(context, CloudNode).halted, report))
    ),
    Layer.tapCause((cause) =>
      Cause.hasDies(cause) ? Effect.andThen(report(Cause.squash(cause)), Effect.never) : Effect.void
    )
  )
}

const saveBackup = Effect.fnUntraced(function* (backup: Uint8Array) {
  const disk = yield* Disk
  yield* disk.makeDirectory("/saved")
  yield* replaceFile({ disk, directory: "/saved" }, "backup", backup)
})

/** One random write, whose outcome does not matter. */
export const write = Effect.fnUntraced(function* (random: Random) {
  const { call, collection } = yield* Client
  const [id, text] = [`n${random.below(8)}`, `${random.uint32()} `.repeat(random.integer(1, 80))]
  const until = DateTime.toDate(DateTime.addDuration(yield* DateTime.now, random.below(5000)))
  const options = { timeout: 2000 }
  yield* random
    .pick<Effect.Effect<unknown, unknown>>([
      call(Save, { id, text }, options),
      collection(Notes).update(id, { set: { text } }, { ...options, upsert: true }),
      collection(Notes).add({ _id: `${id}-brief`, text, until }, options),
      collection(Notes).delete(id, options)
    ])
    .pipe(Effect.ignore)
})

/** Adds an entry that changes only the client's session, which the archive may skip (CB3). */
export const housekeeping = Client.use(({ collection }) =>
  Effect.ignore(collection(Notes).delete("absent", { timeout: 2000 }))
)
