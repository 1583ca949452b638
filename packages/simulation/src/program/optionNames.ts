/** Checks the names of a run's options: with a misspelt `faults` or `check`, every run would pass (OP1). */
import {
  boolean,
  callback,
  each,
  issueFinder,
  list,
  nonNegative,
  type Table
} from "@distri/rpc/base/Options"
import { defaultBudget } from "../kernel/Budget.ts"
import type { FaultPlan } from "./FaultPlan.ts"
import type { AnyOptions, SearchOptions } from "./Options.ts"

type OfSearch = Omit<SearchOptions<unknown, unknown>, keyof AnyOptions>

/** One table for runs and searches, since programs spread the options of one into the other. */
const table: Table<AnyOptions & OfSearch> = {
  seed: true,
  seeds: list,
  shrinkRunsMax: nonNegative,
  replayCommand: callback,
  node: callback,
  client: callback,
  verify: callback,
  fetch: callback,
  digest: true,
  canLose: callback,
  hardware: callback,
  interleave: true,
  nodes: true,
  clients: true,
  duration: true,
  livenessPhase: true,
  faults: true,
  rounds: true,
  check: list,
  budget: each(defaultBudget, nonNegative),
  network: {
    delayMinMs: nonNegative,
    delayMaxMs: nonNegative,
    lossRatio: nonNegative,
    resendMs: nonNegative,
    splitRatio: nonNegative,
    giveUpMinMs: nonNegative,
    giveUpMaxMs: nonNegative
  }
}

export const findInRun = issueFinder<AnyOptions & OfSearch>("a simulation", table)

export const findInPlan = issueFinder<FaultPlan>(
  "the option faults",
  {
    partitions: boolean,
    slowness: boolean,
    resets: boolean,
    crashes: boolean,
    blackouts: boolean,
    lostDisks: boolean,
    restarts: boolean,
    moves: boolean,
    pauses: boolean,
    clocks: boolean,
    fullDisks: boolean,
    slowLookups: boolean,
    fromMs: nonNegative
  },
  { noun: "kind" }
)
