#!/usr/bin/env node
/** The command `distri`. */
import * as Command from "effect/cli/Command"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import { client } from "./ClientKey.ts"
import * as Program from "./Program.ts"
import { ready } from "./Ready.ts"
import { allow, refuse, refused } from "./Refusals.ts"

Program.run(
  Command.make("distri").pipe(
    Command.withDescription("Keys and access of a cloud, and whether its nodes serve"),
    Command.withSubcommands([client, refuse, allow, refused, ready]),
    // What a command prints may go into a file.
    Command.provide(Layer.succeed(Logger.LogToStderr, true))
  )
)
