/** Parses the flags of `pnpm bench` and its commands. A wrong one ends the process with status 1. */
import { existsSync } from "node:fs"
import { basename, join, resolve } from "node:path"
import { parseArgs, type ParseArgsConfig } from "node:util"

export const exitWithError = (problem: string): never => {
  process.stderr.write(`${problem}; --help lists all options\n`)
  process.exit(1)
}

export const exitWithHelp = (usage: string): never => {
  process.stdout.write(usage)
  process.exit()
}

export const parseFlags = <Config extends ParseArgsConfig>(
  config: Config
): ReturnType<typeof parseArgs<Config>> => {
  try {
    return parseArgs(config)
  } catch (cause) {
    const firstSentence = (cause as Error).message.split(". ")[0]!
    return exitWithError(firstSentence)
  }
}

export const integerOf = (name: string, text: string, minimum = 1): number => {
  const number = Number(text)
  return Number.isInteger(number) && number >= minimum
    ? number
    : exitWithError(`--${name} takes an integer of at least ${minimum}, not ${text}`)
}

export const oneOf = <A extends string>(name: string, text: string, known: ReadonlyArray<A>): A =>
  known.find((each) => each === text) ??
  exitWithError(`--${name} is ${known.join(" or ")}, not ${text}`)

/** The names and folders of this checkout, and of the checkout that `--against` names. */
export const checkoutsOf = (
  against: string | undefined
): ReadonlyArray<readonly [name: string, folder: string]> => {
  const own = ["distri", join(import.meta.dirname, "../..")] as const
  if (against === undefined) return [own]
  if (!existsSync(join(against, "examples/helpdesk/node_modules")))
    exitWithError(`--against takes a checkout of Distri after pnpm install, not ${against}`)
  return [own, [basename(resolve(against)), resolve(against)]]
}

/**
 * Returns the test whether `list`, with commas, chooses a name. Each of its words must match one of `known`.
 * Without a list, all are chosen.
 */
export const choose = (
  kind: string,
  list: string | undefined,
  known: ReadonlyArray<string>,
  matches = (name: string, word: string) => name === word
): ((name: string) => boolean) => {
  const words = list?.split(",").map((word) => word.trim())
  const unknown = words?.find((word) => !known.some((name) => matches(name, word)))
  if (unknown !== undefined) {
    const names = Array.from(new Set(known), (name) => `"${name}"`).join(", ")
    exitWithError(`there is no ${kind} "${unknown}"; there are ${names || "none"}`)
  }
  return (name) => words?.some((word) => matches(name, word)) ?? true
}
