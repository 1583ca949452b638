/**
 * The fixed limits of the database. They are part of the command language (`Language.ts`), so they are the
 * same on every node. A node's configuration can only add stricter limits, which the node checks before it
 * appends a command to the log.
 */

/** Size of a document as JSON (`value/Canonical.ts`). @category configuration */
export const documentMaxBytes = 512 * 1024
/** Levels of arrays and objects in a value. @category configuration */
export const depthMax = 100
/** Bytes of a command in the log. @category configuration */
export const commandMaxBytes = 900 * 1024
/** Operations in a batch. @category configuration */
export const batchMax = 100
/** Mutations that share a command. A power of 2, for `State.orderOf`. @category configuration */
export const mutationsMax = 256
/**
 * The limits of a mutation that is marked `large` (language 4). A command takes one such mutation, so these bound
 * the work of its entry.
 *
 * @category configuration
 */
export const large = {
  writesMax: 10_000,
  /** Of these, `readsMax` may be searches: all but those that get one document by its id. */
  readsMax: 10_000,
  /** Documents that it adds, updates or deletes. */
  changesMax: 50_000,
  /** Bytes of the documents that it updates, counted once for each update. */
  updatedMaxBytes: 64 * 1024 * 1024
} as const
/** @category configuration */
export const collectionsMax = 1000
/** Indexes of one collection. @category configuration */
export const indexesMax = 16
/** Paths of one index: the `keys` of its definition. @category configuration */
export const indexPathsMax = 4
/**
 * Characters in the key of one index entry. An array has an entry per element and one for the whole array;
 * the latter is exempt.
 *
 * @category configuration
 */
export const indexKeyMax = 4 * 1024
/**
 * Entries of one document in one index. Each is a tree update that delays other commands.
 *
 * @category configuration
 */
export const indexEntriesMax = 1000
/** Bytes of one document's keys in one index. @category configuration */
export const indexEntriesMaxBytes = 256 * 1024
/** In place of those two limits, a `$words` index has these. Beyond them a text has one entry. @category configuration */
export const wordEntriesMax = 4096
/** Characters of the other paths and the id, which each of those entries repeats. @category configuration */
export const wordEntriesMaxLength = 512 * 1024
/**
 * Documents in a collection at a `CreateIndex` without `background`, which blocks all other commands.
 *
 * @category configuration
 */
export const indexBuildMax = 100_000
/** Entries of an index that is built over existing documents. @category configuration */
export const indexBuildEntriesMax = 1_000_000
/** Total key bytes of an index that is built over existing documents. @category configuration */
export const indexBuildMaxBytes = 256 * 1024 * 1024
/**
 * Documents that one write by filter changes, or that one read of a transaction returns.
 *
 * @category configuration
 */
export const matchesMax = 10_000
/**
 * Bytes that one command updates by filter, or that one read of a transaction returns.
 *
 * @category configuration
 */
export const selectionMaxBytes = 4 * 1024 * 1024
/** Reads of one transaction. @category configuration */
export const readsMax = 1000
/** Documents that one `ExpireDocuments` removes. @category configuration */
export const expireMax = 1000
/**
 * Idempotency keys that one `ExpireSessions` deletes. Separately, it stops deleting sessions once the deleted
 * sessions and their results add up to this number.
 *
 * @category configuration
 */
export const forgetMax = 10_000
/** Results that a session may leave unacknowledged. @category configuration */
export const unacknowledgedMax = 1024
/** Size of a filter as JSON. From language 3 on, without its `$in` and `$nin` lists. @category configuration */
export const filterMaxBytes = 16 * 1024
/** Levels of `$and`, `$or`, `$nor`, `$not` and `$elemMatch` in a filter. @category configuration */
export const filterDepthMax = 20
/** Tests on fields in a filter: each operator or plain value is one. @category configuration */
export const filterClausesMax = 200
/** Values of `$all` and, before language 3, of `$in` and `$nin`. @category configuration */
export const filterListMax = 1000
/** Values of `$in` and `$nin`, in reads and from language 3 on. @category configuration */
export const longListMax = 10_000
/** Values in all `$in` and `$nin` lists of one filter. @category configuration */
export const longListsMax = 20_000
/** Size of a filter as JSON, with its lists. @category configuration */
export const longFilterMaxBytes = 512 * 1024
/**
 * Code units of the operand of `$contains`, after case and accents are removed (`text/fold.ts`). With a
 * longer one, a search can take quadratic time.
 *
 * @category configuration
 */
export const containsMax = 250
/** `$search` uses so many words, from the first `containsMax` code units of its text. @category configuration */
export const searchWordsMax = 32
/** Dimensions of a vector. @category configuration */
export const dimensionsMax = 4096
/** Segments of a dotted path. @category configuration */
export const pathMax = 16
/** Documents on a page. @category configuration */
export const pageMax = 1000
/** Documents on a page if the read sets no `limit`. @category configuration */
export const pageDefault = 100
/** Bytes of a page: it must fit into a message. @category configuration */
export const pageMaxBytes = 768 * 1024
/** Documents that are sorted without an index, and array elements under `$sort`. @category configuration */
export const sortMax = 10_000
