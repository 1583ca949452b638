/**
 * Runs an application in the simulator: starts its nodes, each with a disk, and its clients, and counts their calls.
 * What happens then is up to the check (`runScript.ts`) or the rehearsal (`rehearsalRun.ts`).
 */
import type { CloudNodeOptions } from "@distri/core/cloud/options/CloudNodeOptions"
import type { SimKernel, Steps } from "../kernel/SimKernel.ts"
import type { AnyOptions } from "../program/Options.ts"
import type { SimClient } from "../program/Program.ts"
import { simulate } from "../program/Simulation.ts"
import type { World } from "../program/World.ts"
import type { CheckOptions } from "./CheckOptions.ts"
import * as Coverage from "./Coverage.ts"
import { Memory } from "./Memory.ts"

type Setting = Pick<AnyOptions, "budget" | "clients" | "nodes" | "seed"> &
  Pick<CheckOptions, "fetch">

/** Only faults make it slow. Otherwise calls, and the copies of a large database, would just take longer. */
const network = { delayMaxMs: 5, resendMs: 200 }

export abstract class Director {
  coverage = Coverage.empty
  protected readonly memory = new Memory()
  protected world!: World
  /** Each of the usual 300 shards costs a write whenever it moves, and a few still reach every node (SIM68). */
  protected readonly shardsPerGroup: number | undefined = 12

  /** Undefined until the run starts. */
  get kernel(): SimKernel | undefined {
    return this.world?.kernel
  }

  /** Makes a node, at each of its starts. */
  protected abstract node(options: CloudNodeOptions): ReturnType<AnyOptions["node"]>
  protected abstract client(client: SimClient<any, any>): ReturnType<AnyOptions["client"]>
  /** Lets time pass, from the boot of the machines to the end of the run. */
  protected abstract direct(): Steps

  /** `aheadMs`: how far the wall clocks are set ahead at the start. */
  simulate({ fetch, ...setting }: Setting, aheadMs = 0) {
    const options: AnyOptions = {
      ...setting,
      ...(fetch && { fetch }),
      network,
      node: ({ address, name, others }) =>
        this.node({ listen: address, seeds: others, name, data: "/data" }),
      client: (client) => this.client(client)
    }
    return simulate(options, (world) => this.boot(world, aheadMs))
  }

  protected count(calls: Coverage.Coverage): void {
    this.coverage = Coverage.merge(this.coverage, calls)
  }

  private *boot(world: World, aheadMs: number): Steps<[]> {
    this.world = world
    world.shiftWallClocks(aheadMs)
    for (const { cloud } of world.nodes) cloud.shardsPerGroup = this.shardsPerGroup
    for (const machine of world.machines) machine.boot()
    yield* this.direct()
    return []
  }
}
