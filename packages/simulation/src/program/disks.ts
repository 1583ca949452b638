/** Gives each machine a simulated disk that may lose unsynced data at a power loss. */
import { Disk } from "@distri/log/storage/Disk"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { DiskImage } from "../disk/DiskImage.ts"
import * as SimDisk from "../disk/SimDisk.ts"
import type { Random } from "../random/Random.ts"
import type { Hardware } from "./Program.ts"

/** The possible upper bounds of a disk's sync latency. 300 is listed twice, to make slow disks likelier. */
const syncMaxMsChoices = [0, 5, 40, 300, 300]
const equalDisksChance = 0.7
/** As a healthy disk. Slower ones can outlast the timeouts and leases of a correct program. */
const builtInSyncMaxMs = 10

/**
 * The `hardware` option of `Sim.run` for programs that use `Disk`. The seed determines the sync latency. In
 * most runs all disks are equally fast, because one fast disk would preserve acknowledged writes and hide a
 * missing wait for the slower disks. `random` is specific to the machine; `sharedRandom` yields the same
 * numbers on every machine.
 *
 * @category constructors
 */
export const disks = (_name: string, random: Random, sharedRandom: Random): Hardware<Disk> => {
  const areDisksEqual = sharedRandom.chance(equalDisksChance)
  return makeDisk(random, (areDisksEqual ? sharedRandom : random).pick(syncMaxMsChoices))
}

/**
 * Like `disks`, but with a fixed bound: on every machine, a sync takes up to `syncMaxMs`.
 *
 * @category constructors
 */
export const disksThatSyncWithin =
  (syncMaxMs: number) =>
  (_name: string, random: Random): Hardware<Disk> =>
    makeDisk(random, syncMaxMs)

/** A disk, and its service in a form that takes no step of a fiber to provide. */
export interface BuiltInDisk extends Hardware<Disk> {
  readonly context: () => Context.Context<Disk>
}

/** The disk of a machine in a run without `hardware`. A program that does not use it runs as without it. */
export const builtInDisk = (random: Random): BuiltInDisk => makeDisk(random, builtInSyncMaxMs)

const makeDisk = (random: Random, syncMaxMs: number): BuiltInDisk => {
  const image = new DiskImage()
  const delay = (operation: string): Effect.Effect<void> => {
    const isSync = operation === "sync" || operation === "syncDirectory"
    const ms = isSync ? random.between(0, syncMaxMs) : 0
    return ms === 0 ? Effect.void : Effect.sleep(ms)
  }
  return {
    services: () => Layer.sync(Disk, () => SimDisk.make(image, { delay })),
    context: () => Context.make(Disk, SimDisk.make(image, { delay })),
    setFull: (isFull) => {
      image.capacityBytes = isFull ? image.usedBytes : Infinity
    },
    onEnd: (reason) => {
      if (reason === "powerLoss") image.crash(random)
      else if (reason === "diskLost") image.lose()
      else image.endProcesses()
    }
  }
}
