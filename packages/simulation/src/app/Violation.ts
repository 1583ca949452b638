/** Ends a run of `Sim.check`: the program has broken something that it declares. */
import * as Cause from "effect/Cause"
import * as Data from "effect/Data"

export class Violation extends Data.TaggedError("Violation")<{
  readonly rule: string
  /** A service, collection or invariant. Shrinking keeps the rule and the subject. */
  readonly subject: string
  readonly detail: string
  /** If the rule forbids a change: what has changed, and during how many ms. Other work may be the cause. */
  readonly changed?: { readonly collections: ReadonlyArray<string>; readonly withinMs: number }
}> {}

/** Without the frames of Distri and Effect. */
export const describeCause = (cause: Cause.Cause<unknown>): string =>
  Cause.pretty(cause)
    .split("\n")
    .filter(
      (line) => !/^\s+at .*(node_modules|node:|<anonymous>\)?$|packages\/\w+\/src\/)/.test(line)
    )
    .filter((line) => line.trim() !== "}")
    .slice(0, 20)
    .join("\n")

/** A value as JSON, cut to a length that fits a report. */
export const show = (json: unknown): string => {
  const text = JSON.stringify(json) ?? "nothing"
  return text.length > 400 ? `${text.slice(0, 400)}…` : text
}
