/** Emulates how the reference, etcd-io/raft, handles proposals where this package behaves differently. */
import type { Entry } from "../../../src/Entry.ts"
import type { ConfChange } from "../../../src/membership/ConfChange.ts"
import { encodeChange } from "../../../src/membership/ConfChangeCodec.ts"
import { markFirstForm } from "./describe.ts"
import { forwardedProposal } from "./Mail.ts"
import type { TracedNode } from "./TracedNode.ts"

export type Proposal =
  | { readonly kind: "command"; readonly data: ReadonlyArray<Uint8Array> }
  | { readonly kind: "confChange"; readonly change: ConfChange; readonly isFirstForm: boolean }

const dropped = "raft proposal dropped"

/**
 * Returns the reference's error text if the proposal is dropped.
 *
 * - A follower forwards the proposal. The reference does that itself; this package leaves it to the shell.
 * - For a rejected change, the reference stores an empty entry. This package stores nothing, so an empty
 *   entry is proposed here.
 */
export const propose = (node: TracedNode, proposal: Proposal): string | undefined => {
  if (accepts(node, proposal)) return undefined
  const { leader, role } = node.view
  if (role === "follower" && leader !== undefined) {
    const again = (other: TracedNode) => propose(other, proposal)
    node.forwards.push(forwardedProposal(node.id, leader, entriesOf(proposal), again))
    return undefined
  }
  const isReplaced = proposal.kind === "confChange" && accepts(node, empty)
  return isReplaced ? undefined : dropped
}

const empty: Proposal = { kind: "command", data: [new Uint8Array(0)] }

/** A rejected proposal adds no entry to the log. */
const accepts = (node: TracedNode, proposal: Proposal): boolean => {
  const { log } = node.view
  const before = log.lastIndex
  node.step(
    proposal.kind === "command"
      ? { _tag: "Proposed", token: 0, entries: proposal.data, timeMs: 0 }
      : { _tag: "ConfChangeProposed", token: 0, change: proposal.change, timeMs: 0 }
  )
  if (log.lastIndex === before) return false
  if (proposal.kind === "confChange" && proposal.isFirstForm) markFirstForm(log.entry(before + 1)!)
  return true
}

/** The entries before they have an index and a term. */
const entriesOf = (proposal: Proposal): ReadonlyArray<Entry> => {
  const data = proposal.kind === "command" ? proposal.data : [encodeChange(proposal.change)]
  const entries = data.map((item): Entry => ({ ...nowhere, kind: proposal.kind, data: item }))
  if (proposal.kind === "confChange" && proposal.isFirstForm) entries.forEach(markFirstForm)
  return entries
}

const nowhere = { term: 0, index: 0, time: 0 }
