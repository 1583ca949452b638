/**
 * Identifies a Raft member, as "node/incarnation": the node's name and the random id of its storage. A node
 * that has lost its log rejoins with a new incarnation. Under its old id it would be a voter that has
 * forgotten its vote.
 *
 * The brand is optional: a plain string is accepted as an id.
 *
 * @category models
 */
export type IncarnationId = string & { readonly "~kind"?: "IncarnationId" }

/** Sorts ids wherever their order is observable: by UTF-16 code unit, which is the same in every process. */
export const compareIds = (left: IncarnationId, right: IncarnationId): number =>
  left < right ? -1 : left > right ? 1 : 0
