/**
 * Loads the runs in `stored/` into a cloud.
 *
 * Release 0.6.0 wrote them with `language: 3`, which kept runs on Effect's cluster engine, for the workflows of
 * `program.ts`. They cannot be recorded again. The first line of a file has the time and the database version of the
 * recording. Each other line has one document, under the short name of its collection. `<N×c>` stands for N times c.
 */
import { Database } from "@distri/core"
import { readFileSync } from "node:fs"
import type { Fields } from "@distri/store/value/Value"
import { Clock, Effect, Schema } from "effect"
import * as Collections from "../../src/storage/collections.ts"
import { Notes } from "../runners.ts"

export type Name =
  /** `sleep`, `signal`, `race` and `writes` wait. `step`, `early`, `job` and the child of `child` are in a step. */
  | "open"
  /** Its cancellation is stored, and no node has seen it. */
  | "cancelling"
  /** `short`, `long`, `failed`, `died` and `cancelled`, each with what `DescribeRun` showed. */
  | "ended"
  /** `failed`, with `SuspendOnFailure`. */
  | "suspendedByFailure"
  /** `a` of `Flow` and `short`, both held because the release could not read them. */
  | "unreadable"
  /** `poison`, after it has ended so many processes. */
  | `crashed${2 | 4}`
  /** `parts`, whose 40 results are too large for one write. */
  | "parts"
  /** Starts of `signal`, `short` and `writes`, signals for `signal`, `early` and `future`, a cancellation of `writes`. */
  | "late"

const collections = {
  replies: Collections.Replies,
  requests: Collections.Requests,
  jobs: Collections.Jobs,
  notes: Notes
}
type Kind = keyof typeof collections

const parseDate = Schema.decodeUnknownSync(Schema.DateFromString)

export const read = (name: Name) => {
  const [head, ...lines] = readFileSync(new URL(`stored/${name}.jsonl`, import.meta.url), "utf8")
    .replace(/<(\d+)×(.)>/g, (_, count, character) => character.repeat(Number(count)))
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line))
  const all = (kind: Kind | "shown"): Array<Fields> => lines.flatMap((line) => line[kind] ?? [])
  return {
    ...(head as { nowMs: number; version: number }),
    shown: all("shown"),
    replies: all("replies"),
    requests: all("requests"),
    jobs: all("jobs").map((job): Fields => ({ ...job, at: parseDate(job["at"]) })),
    notes: all("notes")
  }
}
export type Stored = ReturnType<typeof read>

/** Adds the documents, once the clock and the database version have reached those of the recording. */
export const load = Effect.fnUntraced(function* (stored: Stored) {
  const { documents, version } = yield* Database
  yield* Collections.createAll
  yield* Effect.sleep(Math.max(0, stored.nowMs - (yield* Clock.currentTimeMillis)))
  const { collection: notes } = Notes
  while ((yield* version) < stored.version)
    yield* documents.execute({
      _tag: "DeleteDocuments",
      collection: notes,
      filter: { _id: "none" }
    })
  for (const [kind, { collection }] of Object.entries(collections))
    for (const document of stored[kind as Kind])
      yield* documents.execute({ _tag: "AddDocument", collection, document })
})

export const documentsIn = (name: "requests" | "replies" | "runs" | "steps") =>
  Database.use(({ collections: all }) =>
    Effect.map(
      all,
      (found) => found.find((each) => each.name === Collections.prefix + name)?.documents ?? 0
    )
  )

/** How many documents of old runs are left. */
export const leftovers = Effect.zipWith(
  documentsIn("requests"),
  documentsIn("replies"),
  (requests, replies) => requests + replies
)
