/** What the options of a dashboard let its page change. A route that changes anything begins with one of these checks. */
import { Problem } from "@distri/gateway/Http"
import * as Effect from "effect/Effect"

export interface Allowed {
  /** To call services without a user, and to steer work. */
  readonly calls: boolean
  /** To change documents and accounts, and to call as a user. */
  readonly edits: boolean
}

const refuse = (option: string) =>
  Effect.fail(new Problem(403, `this dashboard is read-only; start it with the option ${option}`))

export const requireCalls = ({ calls }: Allowed): Effect.Effect<void, Problem> =>
  calls ? Effect.void : refuse("allowCalls")

export const requireEdits = ({ edits }: Allowed): Effect.Effect<void, Problem> =>
  edits ? Effect.void : refuse("allowEdits")
