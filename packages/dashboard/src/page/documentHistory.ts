/** The history of one document, below its form. */
import type { Entry } from "@distri/core/operator/triggers"
import { h, type View } from "./dom.ts"
import { button, muted } from "./widgets.ts"

/** An entry of a history, as JSON. */
export type HistoryEntry = Omit<Entry, "at" | "until"> & { readonly at: string }

/** `entries` is null if the collection has no history. */
export interface History {
  readonly entries: ReadonlyArray<HistoryEntry> | null
  readonly hasMore: boolean
}

const verbs: Record<string, string> = { add: "Added", update: "Changed", delete: "Deleted" }

export const historyView = ({ entries, hasMore }: History, showMore: () => unknown) =>
  entries !== null &&
  h(
    "div",
    { class: "history" },
    h("h3", {}, "History"),
    entries.length === 0 ? muted("No entries.") : h("ol", {}, ...entries.map(entryView)),
    hasMore && button("Show older entries", showMore)
  )

const entryView = ({
  action,
  at,
  changes,
  isErased,
  operator,
  service,
  user
}: HistoryEntry): View =>
  h(
    "li",
    {},
    h("strong", {}, verbs[action] ?? action),
    operator === undefined
      ? ` by ${user === undefined ? service : `user ${user}`}`
      : ` by operator ${operator}`,
    muted(`${user === undefined ? "" : ` in ${service}`}, ${new Date(at).toLocaleString()}`),
    isErased === true && h("p", {}, muted("The values were erased.")),
    ...changes.map(({ after, before, field, isOmitted }) =>
      h(
        "p",
        {},
        `${field}: `,
        isOmitted === true && muted("too large to record"),
        before !== undefined && h("del", {}, show(before)),
        before !== undefined && after !== undefined && " → ",
        after !== undefined && h("ins", {}, show(after))
      )
    )
  )

const show = (value: unknown) => {
  const text = JSON.stringify(value)
  return text.length > 300 ? `${text.slice(0, 299)}…` : text
}
