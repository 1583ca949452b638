/** mingo in the query benchmarks. It reads an array, has no indexes, and its search ignores only case. */
import { aggregate, find } from "mingo"
import { makePeople, randomStreet, type Person } from "../database/documents.ts"
import { selectSizedTask } from "../database/task.ts"

const over = (run: (people: Array<Person>) => unknown) => (size: number) => {
  const people = [...makePeople(size)]
  return () => run(people)
}

const pipeline = (...stages: Array<Record<string, unknown>>) =>
  over((people) => aggregate(people, stages))

const search = (anchor: string) =>
  over((people) => {
    const $regex = new RegExp(anchor + randomStreet(people.length), "i")
    return find(people, { "address.street": { $regex } }).all()
  })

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
  skip: over((people) =>
    find(people, {})
      .skip(people.length / 2)
      .limit(10)
      .all()
  ),
  contains: search(""),
  folded: search("^"),
  suffixes: search("")
})
