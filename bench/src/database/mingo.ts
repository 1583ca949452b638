/** mingo in the scan benchmark: it tests a MongoDB filter against an array of documents. */
import { Query } from "mingo"
import { loopSync } from "../closedLoop.ts"
import { makePeople, scanFilter, documentCount } from "./documents.ts"
import { selectTask, type Tasks } from "./task.ts"

const tasks: Tasks = {
  scan: () => {
    const documents = makePeople(documentCount)
    return loopSync(() => {
      const query = new Query(scanFilter)
      let matchCount = 0
      for (const document of documents) if (query.test(document)) matchCount += 1
      if (matchCount === 0) throw new Error("no document matches the filter")
    })
  }
}

export const connect = selectTask(import.meta.url, tasks)
