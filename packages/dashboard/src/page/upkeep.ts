/** The migrations and cascades that are due or under way. */
import type { Upkeep } from "../protocol/api.ts"
import { h, type View } from "./dom.ts"
import { duration, list, number } from "./format.ts"
import { isForbidden, type Reading } from "./reading.ts"
import { href } from "./router.ts"
import { cell, errorMessage, link, section, table } from "./widgets.ts"
import { labelled } from "./work.ts"

export const upkeepSections = ({ error, value }: Reading<Upkeep>): ReadonlyArray<View> => {
  const { cascades = [], migrations = [] } = value ?? {}
  return [
    migrations.length > 0 &&
      section(
        "migrations",
        "Migrations",
        "to migrate now, and to list invalid documents: distri migrate",
        table(
          ["Collection", "Documents", "Outdated", "Unfit", "Starts"],
          migrations.map(migrationRow)
        )
      ),
    cascades.length > 0 &&
      section(
        "cascades",
        "Cascades",
        "cascading deletes running in the background",
        table(["Collection", "Deleted", "Still referring"], cascades.map(cascadeRow))
      ),
    error &&
      !isForbidden(error) &&
      errorMessage(`Cannot read the migrations and cascades: ${error.message}`)
  ]
}

const migrationRow = (migration: Upkeep["migrations"][number]) => {
  const { collection, documents, dueInMs, outdated, unfit } = migration
  return h(
    "tr",
    { key: collection },
    cell(link(collection, href(["data", collection]))),
    labelled("Documents", number(documents)),
    labelled("Outdated", number(outdated)),
    labelled("Unfit", number(unfit), unfit ? "over" : undefined),
    labelled(
      "Starts",
      dueInMs === undefined ? "–" : dueInMs > 0 ? `in ${duration(dueInMs)}` : "now"
    )
  )
}

const cascadeRow = ({ collection, deleted, ids, referring }: Upkeep["cascades"][number]) =>
  h(
    "tr",
    { key: collection },
    cell(link(collection, href(["data", collection])), h("small", { class: "muted" }, list(ids))),
    labelled("Deleted", number(deleted)),
    labelled("Still referring", number(referring))
  )
