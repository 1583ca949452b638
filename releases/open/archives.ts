/** Lists the checks of stored data, as `RELEASE/CHECK`. `RELEASE/open.ts` exports them as `checks`. */

/** A check whose name contains "postgres" or "jetstream" needs that server. */
const checksByRelease = {
  "0.0.0-998e452": ["one", "snapshot", "killed", "three"],
  "0.0.0-fe3841e2": ["keys", "three", "backup", "export", "jetstream", "peers", "workflows"],
  "0.1.0": ["three", "backup", "workflows", "postgres", "postgres-workflows", "jetstream"],
  "0.2.0": ["three", "backup", "postgres"],
  "0.3.0": ["three", "postgres"],
  "0.4.0": ["histories", "restarted", "restored"],
  "0.5.0": ["folder", "postgres", "abandoned"],
  "0.6.0": [
    "folder",
    "postgres",
    "move-cancelled",
    "move-to-postgres",
    "language-1",
    "full",
    "language-2",
    "workflows",
    "postgres-workflows"
  ]
} as const

export type Release = keyof typeof checksByRelease

/** With this type, a release cannot have a check that the list lacks. */
export type CheckName<R extends Release> = (typeof checksByRelease)[R][number]

export const checkNames = Object.entries(checksByRelease).flatMap(([release, checks]) =>
  checks.map((check) => `${release}/${check}`)
)
