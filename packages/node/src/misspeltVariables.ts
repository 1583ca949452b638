/** Finds an environment variable that was probably meant to be one of Distri's. */
import { similarName } from "@distri/rpc/base/similarName"
import * as Effect from "effect/Effect"
import { Environment } from "./machine.ts"

const prefix = "DISTRI_"

/** Each variable without the prefix, and other names that users try for it. */
const spellings = {
  DISTRI_KEY: ["KEY", "KEY_FILE", "KEY_PATH", "CLOUD_KEY", "CLIENT_KEY"],
  DISTRI_NODES: ["NODES", "SEEDS"],
  DISTRI_SELF: ["SELF", "ADVERTISE"],
  DISTRI_NAME: ["NAME", "NODE_NAME"],
  DISTRI_DATA: ["DATA", "DATA_DIR", "DATA_PATH", "DATA_FOLDER"],
  DISTRI_ENGINE: ["ENGINE", "POSTGRES", "POSTGRES_URL", "DATABASE_URL"],
  DISTRI_RESTORE: ["RESTORE"],
  DISTRI_ABANDON: ["ABANDON"],
  DISTRI_VOTER: ["VOTER", "VOTING", "NON_VOTER", "COMPUTE_ONLY"],
  DISTRI_STORAGE: ["STORAGE", "BUCKET"],
  DISTRI_SECRET: ["SECRET", "JWT_SECRET"]
}

/** If `variable` is not set, and another resembles it, says so. */
export const findMisspelt = Effect.fnUntraced(function* (variable: keyof typeof spellings) {
  const environment = yield* Environment
  if (environment[variable] !== undefined) return undefined
  const misspelt = Object.keys(environment).find(
    (name) =>
      environment[name] !== undefined &&
      name.toUpperCase().startsWith(prefix) &&
      similarName(name.slice(prefix.length), spellings[variable])
  )
  return misspelt && `Distri does not read ${misspelt}; did you mean ${variable}?`
})

/** For a variable whose absence is harmless, or fails later. The program may read the other variable itself. */
export const warnOfMisspelt = Effect.fnUntraced(function* (
  ...variables: ReadonlyArray<keyof typeof spellings>
) {
  for (const variable of variables) {
    const issue = yield* findMisspelt(variable)
    if (issue !== undefined) yield* Effect.logWarning(issue)
  }
})
