/** Recomputes the totals that a state maintains incrementally. */
import { bytesOfResult } from "../../src/apply/deduplication.ts"
import { ofKey } from "../../src/state/resultFingerprints.ts"
import type { State } from "../../src/state/State.ts"
import * as Tree from "../../src/tree/Tree.ts"
import * as Fingerprint from "../../src/value/Fingerprint.ts"

export const ofKeys = (keys: State["keys"]): number =>
  [...Tree.entries(keys)].reduce((sum, [name, kept]) => Fingerprint.add(sum, ofKey(name, kept)), 0)

export const resultBytesOf = ({ sessions }: State): number =>
  [...Tree.entries(sessions)]
    .flatMap(([, { results }]) => [...Tree.entries(results)])
    .reduce((sum, [, result]) => sum + bytesOfResult(result), 0)
