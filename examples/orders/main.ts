/** The command line of the example. See `--help`. */
import { run } from "distri/cli/Program"
import { Sim } from "distri/simulation"
import { Array, Console, Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"
import * as Killing from "./killing.ts"
import { options } from "./simulation.ts"
import { countFlag } from "../database/countFlag.ts"

const kill = Command.make(
  "kill",
  {
    orders: countFlag("orders", "Orders to place", 2000),
    every: countFlag("every", "Seconds between two kills", 5),
    postgres: Flag.String("postgres").pipe(
      Flag.optional,
      Flag.withDescription(
        "Keep the documents in a new schema of the PostgreSQL server at this URL"
      )
    )
  },
  ({ every, orders, postgres }) => Killing.run(orders, every, Option.getOrUndefined(postgres))
).pipe(Command.withDescription("Places orders on three processes, and kills them in turn"))

const simulate = Command.make(
  "simulate",
  {
    seeds: countFlag("seeds", "Seeds to run", 20),
    from: countFlag("from", "The first seed", 1),
    broken: Flag.Boolean("broken").pipe(
      Flag.withDefault(false),
      Flag.withDescription("Pays outside a step, which is a bug")
    )
  },
  Effect.fnUntraced(function* ({ broken, from, seeds: fresh }) {
    const replayCommand = ({ seed }: { readonly seed: number }) =>
      `pnpm orders simulate --from ${seed} --seeds 1${broken ? " --broken" : ""}`
    for (const seeds of Array.chunksOf(Sim.seeds({ fresh, from }), 20)) {
      yield* Sim.passes({ ...options(broken), seeds, replayCommand, shrinkRunsMax: 15 })
      yield* Console.log(`seeds ${from} to ${seeds.at(-1)} pass`)
    }
  })
).pipe(Command.withDescription("Runs the shop under simulated crashes, pauses and partitions"))

run(
  Command.make("orders").pipe(
    Command.withDescription("A shop whose orders are durable workflows"),
    Command.withSubcommands([kill, simulate])
  )
)
