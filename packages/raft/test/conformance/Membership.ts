/**
 * Runs the membership traces, which check how a change affects a configuration and its members' progress.
 *
 *   simple                  enter-joint autoleave=true          leave-joint
 *   v1 l2 r3                v1 v2
 *
 * `v` makes a voter, `l` a learner, `r` removes. The log grows by one entry with each directive, which
 * shows in the progress of new members.
 */
import type { ConfChangeStep } from "../../src/membership/ConfChange.ts"
import * as Change from "../../src/membership/change.ts"
import { type Configuration, emptyConfiguration } from "../../src/membership/Configuration.ts"
import { Tracker } from "../../src/progress/Tracker.ts"
import { BadTrace, type Directive, isSet } from "./Directive.ts"
import { describeConfiguration, describeProgress } from "./interaction/describe.ts"

export const makeMembership = (): ((directive: Directive) => string) => {
  const limits = { inflightMax: 10, inflightMaxBytes: Infinity }
  const tracker = new Tracker(emptyConfiguration, limits)
  let lastIndex = 0
  return (directive) => {
    const next = change(tracker.configuration, directive)
    if (typeof next === "object") tracker.reconfigure(next, lastIndex)
    lastIndex++
    return typeof next === "object"
      ? `${describeConfiguration(tracker.configuration)}\n${describeProgress(tracker.progress)}`
      : problems[next]
  }
}

const change = (configuration: Configuration, directive: Directive) => {
  const steps = parseSteps(directive.input)
  switch (directive.command) {
    case "simple":
      return Change.applySimple(configuration, steps)
    case "enter-joint":
      return Change.enterJoint(configuration, isSet(directive, "autoleave"), steps)
    case "leave-joint":
      return Change.leaveJoint(configuration)
    default:
      throw new BadTrace(`unknown command ${directive.command}`)
  }
}

/** The error messages of the reference, etcd-io/raft. */
const problems: Record<Change.ConfChangeError, string> = {
  AlreadyJoint: "config is already joint",
  NotJoint: "can't leave a non-joint config",
  Joint: "can't apply simple config change in joint config",
  NoVoters: "removed all voters",
  NoVotersYet: "can't make a zero-voter config joint",
  SeveralVoters: "more than one voter changed without entering joint config",
  Unchanged: "nothing changed",
  NoName: "no name"
}

const kinds: Record<string, ConfChangeStep["kind"] | "Update"> = {
  v: "AddVoter",
  l: "AddLearner",
  r: "Remove",
  u: "Update"
}

/**
 * Parses `v1 l2 r3` into steps. Update steps and steps for node 0 exist only in the reference, where they
 * have no effect.
 */
export const parseSteps = (input: string): ReadonlyArray<ConfChangeStep> =>
  input
    .split(/\s+/)
    .filter((token) => token !== "")
    .flatMap((token) => {
      const kind = kinds[token[0]!]
      const node = token.slice(1)
      if (kind === undefined || !/^\d+$/.test(node)) throw new BadTrace(`unknown step ${token}`)
      return kind === "Update" || node === "0" ? [] : [{ kind, node }]
    })
