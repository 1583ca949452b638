/** Runs the query benchmarks on mingo, which evaluates MongoDB queries by scanning an array. */
import { aggregate, find } from "mingo"
import { makePeople, randomStreet, type Person } from "../database/documents.ts"
import { selectSizedTask } from "../database/task.ts"

const queryTask = (run: (people: Array<Person>) => unknown) => (size: number) => {
  const people = [...makePeople(size)]
  return () => run(people)
}

const pipeline = (...stages: Array<Record<string, unknown>>) =>
  queryTask((people) => aggregate(people, stages))

/** Searches for a random street. Like Distri's search it ignores case, but it does not ignore accents. */
const search = (anchor: "^" | "") =>
  queryTask((people) => {
    const $regex = new RegExp(anchor + randomStreet(people.length), "i")
    return find(people, { "address.street": { $regex } }).all()
  })

const searchPrefix = search("^")
const searchSubstring = search("")

export const connect = selectSizedTask(import.meta.url, {
  group: pipeline({
    $group: {
      _id: "$address.zip",
      count: { $sum: 1 },
      mean: { $avg: "$age" },
      oldest: { $max: "$age" }
    }
  }),
  top: pipeline(
    { $group: { _id: "$city", years: { $sum: "$age" } } },
    { $sort: { years: -1 } },
    { $limit: 10 }
  ),
  distinct: pipeline({ $group: { _id: "$name" } }, { $sort: { _id: 1 } }),
  skip: queryTask((people) =>
    find(people, {})
      .skip(people.length / 2)
      .limit(10)
      .all()
  ),
  contains: searchSubstring,
  // Named after the indexes that Distri uses for these searches. mingo has no indexes.
  folded: searchPrefix,
  suffixes: searchSubstring
})
