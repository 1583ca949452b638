/** Checks the writes of `distri db` against the program's schemas, which the nodes have (DA44). */
import { Client } from "@distri/core"
import { editDocument, noteEdit } from "@distri/core/operator/editing"
import type { Edit } from "@distri/features/admin/services/EditServices"
import { withoutTriggers } from "@distri/core/operator/triggers"
import * as Effect from "effect/Effect"
import { booleanFlag } from "../terminal/Flags.ts"
import { note } from "../terminal/Output.ts"
import { failCommand } from "../terminal/Program.ts"
import { withDateAdvice } from "./dataPath.ts"

export const unchecked = booleanFlag(
  "unchecked",
  "Operates on documents as stored, bypassing the program's schema, upgrades, reference checks and triggers"
)

/** With `--unchecked`, lets the command write a collection that has triggers, and says which it skips (TG7). */
export const skipTriggers = <A, E, R>(
  command: Effect.Effect<A, E, R>,
  flags: { readonly unchecked: boolean }
) =>
  flags.unchecked
    ? Effect.provideServiceEffect(
        command,
        Client,
        Client.use((client) => withoutTriggers(client, note))
      )
    : command

const cure = "nothing was written; --unchecked stores it anyway"

/** Writes one document. */
export const edit = Effect.fnUntraced(function* (operation: Edit, isUnchecked: boolean) {
  const editing = editDocument(yield* Client, operation, { unchecked: isUnchecked })
  const { written } = yield* Effect.catchTag(editing, "DocumentMisfit", ({ message }) =>
    failCommand(`${withDateAdvice(message)}\n${cure}`)
  )
  const { _tag, ...fields } = written
  return fields
})

/** Has a node log a change of many documents, before it begins. */
export const announce = (action: string) => Client.use((client) => noteEdit(client, action))
