/** A flag that takes a positive whole number, for the command lines of the examples. */
import * as Flag from "effect/cli/Flag"

export const countFlag = (name: string, description: string, byDefault: number) =>
  Flag.Int(name).pipe(
    Flag.filter(
      (count) => count > 0,
      () => "a number above 0"
    ),
    Flag.withDefault(byDefault),
    Flag.withDescription(`${description}. Default: ${byDefault}`)
  )
