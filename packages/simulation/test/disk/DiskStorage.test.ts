import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { diskStorageContract, opener } from "../../../harness/log/DiskStorageContract.ts"
import { DiskImage } from "../../src/disk/DiskImage.ts"
import * as SimDisk from "../../src/disk/SimDisk.ts"

diskStorageContract(
  "DiskStorage on a simulated disk",
  Effect.sync(() => ({ disk: SimDisk.make(new DiskImage()), directory: "/data" }))
)

it.effect("refuses a switch for a bug", () =>
  Effect.gen(function* () {
    const open = opener({ disk: SimDisk.make(new DiskImage()), directory: "/data" })
    const opened = open({ injectedBugs: { damageSkipped: true } })
    assert.include(
      yield* Effect.catchDefect(opened, (defect) => Effect.succeed(`${defect}`)),
      "no switches for bugs"
    )
  })
)
