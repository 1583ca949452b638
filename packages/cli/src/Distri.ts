/** The command `distri`: its subcommands, and the flags that all of them take. */
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as GlobalFlag from "effect/cli/GlobalFlag"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import { backup, restore } from "./Backups.ts"
import { call } from "./Call.ts"
import { check } from "./check/Check.ts"
import { client } from "./ClientKey.ts"
import { compat } from "./Compat.ts"
import { AddressFlag } from "./terminal/Connection.ts"
import { dashboard } from "./operator/Dashboard.ts"
import { cascades } from "./db/Cascades.ts"
import { exportCommand } from "./db/Export.ts"
import { importCommand } from "./Import.ts"
import { index } from "./db/Indexes.ts"
import { keep } from "./db/Keep.ts"
import { history, triggers } from "./db/Triggers.ts"
import { find, get, ls, watch } from "./db/Reads.ts"
import { add, deleteCommand, drop, update } from "./db/Writes.ts"
import { engine } from "./Engine.ts"
import { dev } from "./dev/Dev.ts"
import { logs } from "./Logs.ts"
import { migrate } from "./Migrate.ts"
import { describe, JsonFlag } from "./terminal/Output.ts"
import { enrol, invite, peers } from "./Peers.ts"
import { ready } from "./Ready.ts"
import { recover } from "./Recover.ts"
import { allow, refuse, refused } from "./terminal/Refusals.ts"
import { services } from "./Services.ts"
import { share } from "./Share.ts"
import { nodes, stats, top } from "./Status.ts"
import { view } from "./View.ts"
import { consumers } from "./operator/Consumers.ts"
import { queues } from "./operator/Queues.ts"
import { users } from "./operator/Users.ts"
import { workflows } from "./operator/Workflows.ts"

const db = Command.make("db").pipe(
  describe(
    `Reads, changes, exports and imports documents. Documents and filters are JSON, with dates as {"$date":"2026-01-31T12:00:00Z"}`,
    `distri db add users '{"_id":"u1","age":36}'`,
    `distri db find users '{"age":{"$gt":30}}'`
  ),
  Command.withSubcommands([
    ls,
    find,
    get,
    add,
    update,
    deleteCommand,
    drop,
    index,
    keep,
    triggers,
    history,
    watch,
    cascades,
    exportCommand,
    importCommand
  ])
)

/** Effect's `--completions`, with a short placeholder in the help instead of the list of all shells. */
const CompletionsFlag = GlobalFlag.Action({
  ...GlobalFlag.Completions,
  flag: Flag.withMetavar(GlobalFlag.Completions.flag, "SHELL")
})

export const distri = Command.make("distri").pipe(
  describe(
    "Inspects and operates a Distri cloud. If the cloud has a key, DISTRI_KEY names the key file",
    "distri nodes --address 10.0.0.1:7400",
    "distri db import --help",
    "source <(distri --completions bash)"
  ),
  Command.withSubcommands([
    {
      group: "Cloud",
      commands: [dev, dashboard, nodes, stats, top, logs, ready, services, call, check, compat]
    },
    { group: "Data", commands: [db, migrate, backup, restore, recover, engine] },
    { group: "Work", commands: [workflows, queues, consumers] },
    { group: "Access", commands: [users, client, refuse, allow, refused] },
    { group: "Peers", commands: [invite, enrol, share, view, peers] }
  ]),
  Command.withGlobalFlags([AddressFlag, JsonFlag, CompletionsFlag]),
  // Logs go to stderr, because stdout may be redirected to a file.
  Command.provide(Layer.succeed(Logger.LogToStderr, true))
)
