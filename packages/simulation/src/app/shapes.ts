/** Chooses which fields a generated payload has, before `Caller` chooses their values. */
import * as Option from "effect/Option"
import type * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import type { Random } from "../random/Random.ts"
import { withActiveFlags } from "./flags.ts"
import * as Json from "./json.ts"
import { nameOf } from "./Memory.ts"
import { withOptionals } from "./optionals.ts"
import { leavesOf } from "./script/Script.ts"

/** Of a few, that with the most fields, so that a document gets its optional ones too, such as a file. */
export const fullSample = (schema: Schema.Top, random: Random): Option.Option<unknown> => {
  const samples = Array.from({ length: 4 }, () => Json.sample(schema, 4, random.uint32()))
  return samples.reduce((a, b) => (sizeOf(b) > sizeOf(a) ? b : a))
}

export const steered = (
  schema: Schema.Top,
  drawn: unknown,
  random: Random,
  isPlain: boolean
): unknown => {
  const filled = withOptionals(schema, drawn, random, isPlain ? 0.8 : 0.4)
  // Private documents are needed too, to show a missing filter.
  return withActiveFlags(schema, filled, random, isPlain ? 0.6 : 0.2)
}

/** Without its cursor, if it may be left out. */
export const firstPage = (schema: Schema.Top, shape: unknown): unknown => {
  if (Object(shape).cursor === undefined) return shape
  const rest = Struct.omit(Object(shape), ["cursor"])
  return Json.countIssues(schema, rest) <= Json.countIssues(schema, shape) ? rest : shape
}

const sizeOf = (sample: Option.Option<unknown>) =>
  new Set(
    Option.toArray(sample)
      .flatMap(leavesOf)
      .map(([, path]) => nameOf(path))
  ).size
