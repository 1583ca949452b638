/** The whole application. `main.ts` serves it with the real model, and the test with a mock. */
import { App } from "distri/app"
import { AddNote, Embed, FindNotes, Related, Search, StartBackfill } from "./api.ts"
import type { embed } from "./embed.ts"
import * as handlers from "./handlers.ts"
import { backfill, embedNote } from "./jobs.ts"
import { Notes } from "./model.ts"

export const makeApp = (embedder: typeof embed) =>
  App.make({
    name: "semantic-search",
    api: [AddNote, Related, Search],
    internal: [Embed, FindNotes, StartBackfill],
    collections: [Notes],
    handlers: [handlers, embedder],
    workers: [embedNote, backfill]
  })
