/** LokiJS in the benchmark of live queries. Its views have no `limit`, so the view sorts all documents. */
import Loki from "lokijs"
import { makePeople, randomBelow, type Person } from "../database/documents.ts"
import { selectSizedTask } from "../database/task.ts"

export const connect = selectSizedTask(import.meta.url, {
  live: (size) => {
    const people = new Loki("people.db").addCollection<Person>("people")
    people.insert([...makePeople(size)])
    people.ensureIndex("age")
    const view = people.addDynamicView("oldest").applySimpleSort("age", /* descending */ true)
    // Each update makes a random person the oldest.
    let highestAge = 100
    return () => {
      people.update({ ...people.data[randomBelow(size)]!, age: ++highestAge })
      if (view.data()[0]?.age !== highestAge) throw new Error("the view missed the update")
    }
  }
})
