/** Which tests of the other packages run on PostgreSQL. A test is named by a part of its name. */

const inFolder = (folder: string, names: string) =>
  names.split(" ").map((name) => `${folder}/${name}`)

export const files = [
  ...inFolder(
    "core/test/cloud",
    "CloudDatabase CloudCollections CloudQueries CloudTransactions CloudWatch CloudBuilds"
  ),
  ...inFolder("core/test/cloud", "Ownership Callers HandlerKeys Refusals Limit"),
  ...inFolder("core/test/database", "NodeLimits ScanLimit"),
  ...inFolder(
    "core/test/functions",
    "Queries Mutations MutationsKeys MutationsShared MutationsLimits MutationsLarge Live Topics Users DbLikeClient Growth"
  ),
  ...inFolder("core/test/functions", "Copies OwnRun EmptyLists Paged MutationsOrder Lookups Rules"),
  ...inFolder("core/test/functions", "Files Outdated References Cascades"),
  "core/test/client/Persistence",
  ...inFolder("cluster/test", "Storage Move Queue QueueKeys Transact Withdrawal Withdraw Read Idle")
]

/** These count on a rate, so no other test runs beside them. */
export const alone = [
  "64 buyers",
  "a slow one commits among fast ones",
  "does not lead take turns too",
  "fail with the cause",
  "does not starve a reader",
  "mutations on one document share entries",
  "too large for one entry share several",
  "among those that share a version"
]

/** These count the log entries of batches, so a busy machine must not end a batch early. */
export const batched = [
  "mutations on one document share entries",
  "too large for one entry share several",
  "transfers between hot accounts share entries",
  "with and without a fence share entries",
  "among those that share a version"
]

/** By their reason. */
export const skipped: Record<string, ReadonlyArray<string>> = {
  "assumes Raft": [
    "has restarted empty",
    "restored from a backup in language 3",
    "without a leader",
    "the key of an error finds its outcome after any number",
    "a retry of a mutation gets its outcome: during the first attempt"
  ],
  "sets the log's time by a node's clock, and not by the server's": ["a leap of the log's time"],
  "assumes the packed index of words, which only memory has": [
    "counts an index on $words as it is packed"
  ],
  "assumes an old language": [
    "in language 2",
    "while a node may not track files",
    "name the older nodes",
    "with `language: 2`",
    "only an index that one command refuses enables language 3",
    "the first mutation enables language 3"
  ],
  "waits for too long in real time": [
    "a bulk load that swaps unique values",
    "a node that lacks the reference",
    "100,001 documents get",
    "a file stays while a backup has it",
    "of matches is logged, and the limit names a cure",
    "an updateAll may change more than 4 MiB",
    "beyond 10,000 documents a query is right",
    "delayed jobs and finished work polls nothing",
    "processes keeps that count",
    "a long run moves in small writes",
    "keep their order across nodes and retries",
    "a cut-off worker stops before",
    "a workflow of language 3",
    "the blocks of a message",
    "a block of a message",
    "another runner has a message",
    "a retry of a cron run",
    "blocks that conflict on three nodes",
    "a block waits while the database is full",
    "that can read the result of its block",
    "asked for in an outage",
    "a quiet stream stays open",
    "ends a handler that hangs",
    "writes nothing while it is idle",
    "admits exactly `calls` through three nodes",
    "a stream and a subscription are one call each",
    "a flood of keys is bounded"
  ],
  "needs the exact timing of simulated time": [
    "a handler that hangs in a group",
    "a slow reader of live",
    "synced waits for a slow result",
    "is not starved by mutations that keep changing",
    "the counts outlast a restart of each node"
  ]
}
