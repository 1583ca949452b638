#!/usr/bin/env node
/** The entry point of the `distri` command. */
import * as Command from "effect/cli/Command"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import { client } from "./ClientKey.ts"
import { compat } from "./Compat.ts"
import { enrol, invite, peers } from "./Peers.ts"
import * as Program from "./Program.ts"
import { ready } from "./Ready.ts"
import { allow, refuse, refused } from "./Refusals.ts"
import { share } from "./Share.ts"
import { view } from "./View.ts"

Program.run(
  Command.make("distri").pipe(
    Command.withDescription(
      "Keys, access, readiness and releases of a cloud, and sharing files between its peers"
    ),
    Command.withSubcommands([
      client,
      refuse,
      allow,
      refused,
      ready,
      compat,
      invite,
      enrol,
      share,
      view,
      peers
    ]),
    // Logs go to stderr, because stdout may be redirected to a file.
    Command.provide(Layer.succeed(Logger.LogToStderr, true))
  )
)
