/** `pnpm check poison`: see `--help`. */
import { Command, Flag } from "effect/cli"
import { run } from "../../../cli/src/terminal/Program.ts"
import * as Check from "./check.ts"
import { Kind } from "./program.ts"

const flags = {
  only: Flag.Literals("only", ["all", ...Kind.literals]).pipe(
    Flag.withDefault("all" as const),
    Flag.withDescription("What to poison. Default: all, one after the other")
  )
}

run(
  Command.make("pnpm check poison", flags, ({ only }) =>
    Check.run(only === "all" ? Kind.literals : [only])
  ).pipe(
    Command.withDescription(
      "Gives three supervised processes work that ends its process. It must be set aside while writes go on"
    )
  )
)
