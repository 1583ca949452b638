/** Warns of an environment variable that was probably meant to be one of Distri's. */
import { similarName } from "@distri/core/similarName"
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

/** For those of `variables` that are not set. It is no error, because the program may read the other itself. */
export const warnOfMisspelt = Effect.fnUntraced(function* (
  ...variables: ReadonlyArray<keyof typeof spellings>
) {
  const environment = yield* Environment
  const given = Object.keys(environment).filter((name) => name.toUpperCase().startsWith(prefix))
  for (const variable of variables) {
    if (environment[variable] !== undefined) continue
    const misspelt = given.find((name) =>
      similarName(name.slice(prefix.length), spellings[variable])
    )
    if (misspelt !== undefined)
      yield* Effect.logWarning(`Distri does not read ${misspelt}; did you mean ${variable}?`)
  }
})
