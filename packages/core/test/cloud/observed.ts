/** Nodes on simulated disks, whose logs a test reads, and whose threads it stops. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { Disk } from "@distri/log/storage/Disk"
import { Base } from "../../../harness/cloud.ts"
import { makeNetwork } from "../../../harness/network.ts"
import { simulated } from "../../../harness/simulated.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import type { CloudNodeOptions } from "../../src/cloud/options/CloudNodeOptions.ts"

export const test = (name: string, body: () => Effect.fn.Return<void, unknown, any>) =>
  simulated(name, () => Effect.gen(body).pipe(Effect.scoped, Effect.provide(Base)) as never)

export type Machine = Effect.Success<ReturnType<Effect.Success<typeof makeMachines>["machine"]>>

export const makeMachines = Effect.gen(function* () {
  const network = yield* makeNetwork
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6

  /** A node at `port` can start on it again and again. */
  const machine = (port: number, ports: ReadonlyArray<number>) =>
    Effect.sync(() => {
      const lines: Array<string> = []
      const image = new DiskImage()
      let stillUntilMs = 0
      const awaitThread = Effect.suspend(() =>
        stillUntilMs > nowMs() ? Effect.sleep(stillUntilMs - nowMs()) : Effect.void
      ).pipe(Effect.provideService(Clock.Clock, clock))
      const ownClock: Clock.Clock = Object.assign(Object.create(clock), {
        sleep: (duration: never) => Effect.andThen(clock.sleep(duration), awaitThread)
      })
      const disk = { delayMs: (_operation: string, _path: string) => 0 }
      const delay = (operation: string, path: string) =>
        Effect.suspend(() => {
          const ms = disk.delayMs(operation, path)
          return ms > 0 ? Effect.sleep(ms) : awaitThread
        })
      const start = (options: Partial<CloudNodeOptions> = {}) =>
        network
          .start(port, ports, {
            data: "data",
            leaveOnStop: false,
            ...options,
            log: { segmentBytes: 65_536, tick: "100 millis" }
          })
          .pipe(
            Effect.provideService(Disk, SimDisk.make(image, { delay })),
            Effect.provideService(Clock.Clock, ownClock),
            Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(`${message}`))]))
          )
      return {
        start,
        disk,
        lines,
        /** For `ms`, no timer of the node fires, and no operation of its disk ends. */
        standStill: (ms: number) =>
          Effect.suspend(() => {
            stillUntilMs = nowMs() + ms
            return Effect.sleep(ms)
          })
      }
    })

  /** Three nodes that have run for a while. */
  const startThree = Effect.gen(function* () {
    const ports = [1, 2, 3]
    const all = yield* Effect.forEach(
      ports,
      Effect.fnUntraced(function* (port) {
        const own = yield* machine(port, ports)
        return { ...own, ...(yield* own.start()) }
      }),
      { concurrency: 3 }
    )
    yield* Effect.sleep("2 seconds")
    const { leader: name } = yield* all[0]!.node.stats
    const leader = all.find(({ node }) => node.node === name)!
    return { leader, followers: all.filter((one) => one !== leader) }
  })
  return { block: network.block, machine, startThree }
})
