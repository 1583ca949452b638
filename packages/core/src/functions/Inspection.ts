/** Lets the simulator and the gateway read stored documents from outside, as a query would. */
import * as Effect from "effect/Effect"
import type { FunctionHost } from "../database/node/FunctionHost.ts"
import { DbRead } from "./DbRead.ts"
import { toHandler } from "./internal/definition.ts"
import { ownRun } from "./internal/ownRun.ts"
import { readerOf } from "./internal/reader.ts"
import { asSystem } from "./System.ts"

export { collectionInfos } from "../database/node/internal/descriptions.ts"
export {
  type DocumentCodec,
  make as codecOf,
  upgradeFailed
} from "../database/collection/internal/documentCodec.ts"
export type { Steps } from "./internal/definition.ts"
export {
  type Intermediary,
  Witness,
  witnessed,
  witnessedWrite,
  type WriteWitness
} from "./internal/witness.ts"

/** Runs `body`, a handler as `Query.toLayer` takes it, on what this node has applied, without rules. */
export const query = (host: FunctionHost, body: () => unknown, state = host.current()) =>
  ownRun({ host, name: "an inspection" }, (own) =>
    Effect.provideService(asSystem(toHandler(body)(undefined)), DbRead, {
      ...own.reading(readerOf(host, state, own.meter)),
      skips: false
    })
  )
