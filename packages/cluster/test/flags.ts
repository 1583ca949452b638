/** The flags that the checks share. */
import { Flag } from "effect/cli"

export const countFlag = (name: string, description: string, byDefault: number) =>
  Flag.Int(name).pipe(
    Flag.filter(
      (count) => count > 0,
      () => "a number above 0"
    ),
    Flag.withDefault(byDefault),
    Flag.withDescription(`${description}. Default: ${byDefault}`)
  )
