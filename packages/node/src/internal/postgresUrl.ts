/** Completes a PostgreSQL URL from the environment, for `DISTRI_ENGINE` and for the flags of `distri engine`. */
import * as Effect from "effect/Effect"
import { Environment } from "./machine.ts"

const hasPassword = /^[^/]*\/\/[^:@/]*:[^@/]+@|[?&]password=/

/** As in libpq, `PGPASSWORD` applies unless the URL has a password (PG111). */
export const withPassword = (url: string): Effect.Effect<string> =>
  Effect.map(Environment, ({ PGPASSWORD }) =>
    !PGPASSWORD || hasPassword.test(url)
      ? url
      : `${url.trim()}${url.includes("?") ? "&" : "?"}password=${encodeURIComponent(PGPASSWORD)}`
  )
