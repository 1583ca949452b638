import * as Footprint from "@distri/store/state/Footprint"
import type { State } from "@distri/store/state/State"
import type { Memory } from "../../rpc/Load.ts"
import { memoryShares } from "../../memoryShares.ts"

/**
 * Keeps the database within the heap (LI5).
 *
 * Its footprint is an estimate that follows each write, so a delete makes room at once. The estimate does not
 * see the rest of the program, so each measurement of the process sets a second limit: the footprint of that
 * moment, and what was spare.
 */
export interface HeapLimit {
  /** Hears of each new state. */
  readonly observe: (state: State) => void
  readonly isFull: (state: State) => boolean
  /** Whether keys and sessions take too much for one more. Commands that add are refused first. */
  readonly hasManyResults: (state: State, adds: boolean) => boolean
}

export const make = ({ collect, heapBytes, spare }: Memory = unlimited): HeapLimit => {
  const share = memoryShares(heapBytes).database
  let measured: ReturnType<typeof spare> | undefined
  let ceiling = Infinity
  const observe = (state: State) => {
    if (spare() === measured) return
    measured = spare()
    ceiling = footprintOf(state) + Math.max(0, measured.bytes)
  }
  return {
    observe,
    isFull: (state) => {
      observe(state)
      const footprint = footprintOf(state)
      // The program may have let go of its memory since.
      if (footprint >= ceiling) collect()
      return footprint >= Math.min(share, ceiling)
    },
    hasManyResults: (state, adds) => Footprint.ofResults(state) >= share * (adds ? 0.75 : 1.25)
  }
}

const footprintOf = (state: State) => state.footprint + Footprint.ofResults(state)

const endless = { bytes: Infinity }
const unlimited: Memory = { heapBytes: Infinity, spare: () => endless, collect: () => {} }
