/** The disks of all machines, which a provider can set back to a snapshot. */
import { Disk } from "@distri/core"
import { Effect, Layer } from "effect"
import { DiskImage } from "../../src/disk/DiskImage.ts"
import * as SimDisk from "../../src/disk/SimDisk.ts"
import type { Hardware } from "../../src/program/Program.ts"
import type { Random } from "../../src/random/Random.ts"

export type Images = Map<string, DiskImage>

export class Disks {
  /** By machine. Replace it only while all machines are down. */
  images: Images = new Map()

  snapshot(): Images {
    return new Map(Array.from(this.images, ([name, image]) => [name, image.copy()]))
  }

  readonly hardware = (name: string, random: Random): Hardware<Disk> => {
    const image = () => this.images.get(name) ?? this.images.set(name, new DiskImage()).get(name)!
    const delay = (operation: string) =>
      operation.startsWith("sync") ? Effect.sleep(random.between(0, 10)) : Effect.void
    return {
      services: () => Layer.sync(Disk, () => SimDisk.make(image(), { delay })),
      onEnd: (reason) => {
        if (reason === "powerLoss") image().crash(random)
        else if (reason === "diskLost") image().lose()
        else image().endProcesses()
      }
    }
  }
}
