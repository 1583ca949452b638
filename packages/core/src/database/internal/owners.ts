/** Whose a key, a session or a collection is: a caller from outside touches only its own. */
import type { Operation } from "@distri/store/command/Command"
import type { Refused } from "@distri/store/command/Refusal"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Request } from "../../rpc/RequestContext.ts"
import { isOfCloud, ofCloudPrefix } from "./systemCollections.ts"

/** Owns the keys and sessions of the program itself, and of all callers where they are not told apart. */
export const anyone = "anyone"

/** A caller has keys and sessions of its own, so a guessed key reaches no other caller's write. */
export const ownerOf = ({ sent }: Request): string => sent?.owner ?? anyone

/** Whether `owner` has opened the session. One that is not known here is the log's to judge. */
export const owns = ({ sessions }: State, owner: string, session: string): boolean => {
  const known = Tree.get(sessions, session)
  return known === undefined || known.owner === owner
}

export const expired = (session: string): Refused => ({ _tag: "SessionExpired", session })

/** Why a caller from outside may not do that: it concerns a collection of the cloud itself. */
export const ofCloud = (operation: Operation): Refused | undefined => {
  if (operation._tag === "Batch") return operation.operations.map(ofCloud).find(isDefined)
  return "collection" in operation && isOfCloud(operation.collection)
    ? {
        _tag: "InvalidCommand",
        path: "collection",
        issue: `collections named ${ofCloudPrefix}* are the cloud's own; choose another name`
      }
    : undefined
}

const isDefined = <A>(value: A | undefined): value is A => value !== undefined
