/** Lets a test count the log entries of batches in real time, where a busy machine would end each batch early. */
import * as Context from "effect/Context"

/** Multiplies the time limits of a group of mutations and of a consumer's round. Only tests change it. */
export const BatchTimeFactor = Context.Reference("@distri/core/BatchTimeFactor", {
  defaultValue: () => 1
})
