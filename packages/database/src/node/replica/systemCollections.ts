/** Names the system collections, which Distri uses internally, and which remote callers may not read or write. */
import type { Operation } from "@distri/store/command/Command"
import type { Refused } from "@distri/store/command/Refusal"

/** Part of stored names: never change it. The double hyphen makes a clash with a user's name unlikely. */
export const systemPrefix = "distri--"

export const isSystemCollection = (collection: string): boolean =>
  collection.startsWith(systemPrefix)

/** The events of all topics (`features/topics/storage.ts`). */
export const eventsCollection = `${systemPrefix}events-v1`

/** The bounds that are in force (`bounds.ts`). */
export const boundsCollection = `${systemPrefix}bounds-v1`

/** The triggers that are in force (`triggerRecords.ts`). */
export const triggersCollection = `${systemPrefix}triggers-v1`

/** What triggers have written (`functions/transaction/triggerOutputs.ts`). */
export const outputsCollection = `${systemPrefix}trigger-outputs-v1`

/** The releases that declare each collection (`features/declarations/records.ts`). */
export const declarationsCollection = `${systemPrefix}declarations-v1`

/** The schedules of `@distri/cluster`, which a restore brings back with their owners. */
export const schedulesCollection = `${systemPrefix}cluster-schedules`

/** Lifts a collection's bound. Any writer may send it, as a restore must: it only stops deletes (KP7). */
export const liftBound = (id: string) =>
  ({ _tag: "DeleteDocument", collection: boundsCollection, id }) as const

/** Whether `Stats` lists the collection. Events and those of `@distri/cluster` are, because they grow with use. */
export const isListed = (collection: string): boolean =>
  !isSystemCollection(collection) ||
  collection === eventsCollection ||
  collection.startsWith(`${systemPrefix}cluster-`)

/** The error for a remote caller's write, if the write touches a system collection. */
export const systemWriteError = (operation: Operation): Refused | undefined => {
  if (operation._tag === "DeleteDocument" && operation.collection === boundsCollection)
    return undefined
  if (operation._tag === "Batch")
    return [...operation.operations, ...(operation.reads ?? [])]
      .map(systemAccessError)
      .find(isDefined)
  return "collection" in operation ? systemAccessError(operation) : undefined
}

/** The error for a single read or write, if it names a system collection. */
export const systemAccessError = ({
  collection
}: {
  readonly collection: string
}): Refused | undefined =>
  isSystemCollection(collection)
    ? {
        _tag: "InvalidCommand",
        path: "collection",
        issue: `collections named ${systemPrefix}* are reserved for Distri; choose another name`
      }
    : undefined

const isDefined = <A>(value: A | undefined): value is A => value !== undefined
