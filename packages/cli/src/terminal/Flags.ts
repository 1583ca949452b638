/** The flags that several commands share, and constructors for the common kinds of flags and arguments. */
import * as Argument from "effect/cli/Argument"
import * as Flag from "effect/cli/Flag"
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"

export const argument = (name: string, description: string) =>
  Argument.String(name).pipe(Argument.withDescription(description))

export const optionalArgument = (name: string, description: string) =>
  argument(name, description).pipe(Argument.optional, Argument.map(Option.getOrUndefined))

/** A flag whose value is undefined unless it is given. */
export const optionalFlag = <A>(flag: Flag.Flag<A>, description: string) =>
  flag.pipe(Flag.withDescription(description), Flag.optional, Flag.map(Option.getOrUndefined))

export const textFlag = (name: string, metavar: string, description: string) =>
  optionalFlag(Flag.withMetavar(Flag.String(name), metavar), description)

export const countFlag = (name: string, description: string) =>
  optionalFlag(
    Flag.Int(name).pipe(
      Flag.withMetavar("N"),
      Flag.filter(
        (count) => count >= 1,
        () => "a positive integer"
      )
    ),
    description
  )

export const booleanFlag = (name: string, description: string) =>
  Flag.Boolean(name).pipe(Flag.withDefault(false), Flag.withDescription(description))

export const repeatableFlag = (name: string, metavar: string, description: string) =>
  Flag.String(name).pipe(
    Flag.withMetavar(metavar),
    Flag.atLeast(0),
    Flag.withDescription(`${description}. May be repeated`)
  )

/** Takes values that are separated by commas, or given in repeated flags. */
export const listFlag = (name: string, metavar: string, description: string) =>
  Flag.String(name).pipe(
    Flag.withMetavar(`${metavar},...`),
    Flag.atLeast(0),
    Flag.withDescription(description),
    Flag.map((lists) => lists.flatMap(splitList))
  )

export const splitList = (list: string) => list.split(",").map((item) => item.trim())

export const force = booleanFlag("force", "Overwrites the file if it exists")

/** A unit may be abbreviated to any prefix. The first match wins, so `m` means minutes. */
const units = Object.entries({
  seconds: Duration.seconds,
  minutes: Duration.minutes,
  hours: Duration.hours,
  days: Duration.days,
  weeks: Duration.weeks,
  ms: Duration.millis
})

export const parseDuration = (text: string): Option.Option<Duration.Duration> => {
  const [, amount, unit] = /^([\d.]+)\s*([a-z]+)$/.exec(text.trim().toLowerCase()) ?? []
  if (unit === undefined) return Option.none()
  const toDuration = units.find(([unitName]) => unitName.startsWith(unit))?.[1]
  return toDuration !== undefined && Number(amount) > 0
    ? Option.some(toDuration(Number(amount)))
    : Option.none()
}

/** A positive duration. The caller adds the description, and makes the flag optional or gives a default. */
export const durationFlag = (name: string) =>
  Flag.String(name).pipe(
    Flag.withMetavar("TIME"),
    Flag.filterMap(parseDuration, () => "a time such as 30m, 12h or 7d")
  )
