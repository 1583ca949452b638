/**
 * Finds shell syntax that has reached a variable unprocessed (DP3). Compose and systemd remove the quotes in an env
 * file, but `docker run --env-file`, kubectl and `export $(cat .env)` keep them.
 *
 * Addresses, names and switches fail to parse by themselves. Any text is a valid path or secret, so those are checked
 * here. Nothing is corrected, because a running cloud may have used the value as it is.
 */
import * as Effect from "effect/Effect"
import { existsSync } from "node:fs"
import { Environment } from "./machine.ts"

const quoted =
  "it contains quotes, which the program that loaded it has not removed; write the value without them"

/** Omits the value, since a URL may contain a password. */
const mistakeIn = (path: string): string | undefined => {
  if (/^["'`“‘]|["'`”’]$/.test(path)) return quoted
  if (/^~|(^|\/)\$[A-Z_]|\$[{(]/.test(path))
    return "it contains ~ or a variable, which no shell has expanded; write the full path"
  if (/\s#/.test(path)) return "it contains a comment; move that to a line of its own"
  return /^[a-z][\w+.-]+:\/|^s3;?\/\//i.test(path)
    ? "it looks like a URL, but would be used as a local path; only a storage can be a bucket, as s3://BUCKET/PREFIX"
    : undefined
}

/** Fails with the mistake in `path`. Only warns if the path exists, since it may have data. */
export const checkPath = (variable: string, path: string): Effect.Effect<void, string> => {
  const mistake = mistakeIn(path)
  if (mistake === undefined) return Effect.void
  return existsSync(path)
    ? Effect.logWarning(
        `${variable}: ${mistake}. A local path of that name exists and is used, so move its contents first`
      )
    : Effect.fail(mistake)
}

const isSecret = /^(DISTRI_(SECRET|METRICS_TOKEN)|DASHBOARD_TOKEN|(AWS|BETTER_AUTH)_\w+)$/

/** Without its quotes, `DISTRI_SECRET` is another secret, and all users are logged out. */
export const warnOfQuotedSecrets = Effect.gen(function* () {
  for (const [name, value = ""] of Object.entries(yield* Environment))
    if (isSecret.test(name) && /^(["']).*\1$/.test(value.trim()))
      yield* Effect.logWarning(
        `${name} is used with its quotes, which the program that loaded it has not removed; Compose, systemd and node --env-file would read another value from the same line`
      )
})
