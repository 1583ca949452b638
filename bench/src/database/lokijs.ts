/** LokiJS in the database benchmarks. */
import Loki from "lokijs"
import { loopSync } from "../closedLoop.ts"
import {
  idOf,
  makePeople,
  makePerson,
  randomBelow,
  scanFilter,
  documentCount,
  type Person
} from "./documents.ts"
import { selectTask, type Tasks } from "./task.ts"

const makeFilledDatabase = () => {
  const database = new Loki("people.db")
  const collection = database.addCollection<Person>("people", {
    unique: ["_id"],
    indices: ["age", "city"]
  })
  collection.insert(makePeople(documentCount) as Array<Person>)
  return { database, collection }
}

const tasks: Tasks = {
  scan: () => {
    // The collection has no indexes, so that the query scans it.
    const collection = new Loki("people.db").addCollection<Person>("people")
    collection.insert(makePeople(documentCount) as Array<Person>)
    // `scanFilter` in LokiJS's syntax, where `$containsAny` is `$in` on an array.
    const filter = {
      age: { $gte: 18, $lt: 65 },
      "address.zip": 7,
      tags: { $containsAny: scanFilter.tags.$in }
    }
    return loopSync(() => collection.find(filter as never))
  },
  find: () => {
    const { collection } = makeFilledDatabase()
    const peoplePerCity = 10
    const cityCount = documentCount / peoplePerCity
    return loopSync(() => collection.find({ city: `city ${randomBelow(cityCount)}` }))
  },
  get: () => {
    const { collection } = makeFilledDatabase()
    return loopSync(() => collection.by("_id", idOf(randomBelow(documentCount))))
  },
  insert: () => {
    const { collection } = makeFilledDatabase()
    let nextIndex = documentCount
    return loopSync(() => collection.insertOne(makePerson(nextIndex++)))
  },
  snapshot: () => {
    const { database } = makeFilledDatabase()
    return loopSync(() => new Loki("copy.db").loadJSON(database.serialize()))
  }
}

export const connect = selectTask(import.meta.url, tasks)
