/** Checks the options of a carrier, and of what it hides (OP1). */
import * as Options from "@distri/rpc/base/Options"
import type { CarrierOptions } from "./Carrier.ts"
import { HideOptions } from "./HideOptions.ts"

export const checkCarrierOptions = Options.checker<CarrierOptions>("Carrier.layer", {
  concurrency: Options.positive,
  waiting: Options.nonNegative,
  memory: true,
  fileMax: true,
  cover: true,
  hardenSharp: Options.boolean
})

const literal =
  ({ schema }: { readonly schema: { readonly literals: ReadonlyArray<unknown> } }): Options.Rule =>
  (value) =>
    schema.literals.includes(value) || `one of ${JSON.stringify(schema.literals).slice(1, -1)}`

const { bits, carrier, compression, cover } = HideOptions.fields

export const findInHideOptions = Options.issueFinder<HideOptions>("hide", {
  carrier: literal(carrier),
  bits: literal(bits),
  compression: literal(compression),
  cover: { bytes: true, size: literal(cover.schema.fields.size) }
})
