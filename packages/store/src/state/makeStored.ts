/** Creates every `Stored` record of a replica with one object layout. */
import { type LogIndex, start } from "../value/LogIndex.ts"
import type { Document } from "../value/Value.ts"
import type { Stored } from "./State.ts"

export const makeStored = (
  document: Document,
  rev: LogIndex,
  bytes: number,
  footprint: number,
  fingerprint: number,
  expiresMs: number
): Stored => ({ document, rev, bytes, footprint, fingerprint, expiresMs })

// V8 gives each object its own box for a field that has only ever held numbers. After this, all share one `Infinity`.
makeStored({ _id: "" }, start, 0, 0, 0, undefined as never)
