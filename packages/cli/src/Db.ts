/** `distri db`: lists the commands for documents. */
import * as Command from "effect/cli/Command"
import { cascades } from "./db/Cascades.ts"
import { exportCommand } from "./db/Export.ts"
import { importCommand } from "./Import.ts"
import { index } from "./db/Indexes.ts"
import { keep } from "./db/Keep.ts"
import { history, triggers } from "./db/Triggers.ts"
import { find, get, ls, watch } from "./db/Reads.ts"
import { add, deleteCommand, drop, update } from "./db/Writes.ts"
import { describe } from "./terminal/Output.ts"

export const db = Command.make("db").pipe(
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
