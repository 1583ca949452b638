/** Two projects. The larger one is deleted just before the kill. */
import { Client } from "distri"
import { Array, Effect } from "effect"
import { DeleteProject, ReadProjects } from "../app/projects.ts"
import { becomes, call, same } from "./calls.ts"
import { idOf, store, storedIn } from "./documents.ts"

const projects = [{ _id: "deleted" }, { _id: "kept" }]
const tasks = Array.makeBy(2000, (index) => ({
  _id: idOf(index),
  projectId: index % 100 === 0 ? "kept" : "deleted"
}))
const onEvery = (step: number) =>
  tasks.filter((_, index) => index % step === 0).map(({ _id }) => ({ _id, taskId: _id }))

export const before = { projects, tasks, comments: onEvery(4), entries: onEvery(25) }

const keptTasks = tasks.filter(({ projectId }) => projectId === "kept")
const isKept = ({ taskId }: { readonly taskId: string }) =>
  keptTasks.some(({ _id }) => _id === taskId)

export const after = {
  projects: [{ _id: "kept" }],
  tasks: keptTasks,
  comments: before.comments.filter(isKept),
  entries: before.entries.map((entry) => (isKept(entry) ? entry : { ...entry, taskId: null }))
}

export const write = Effect.forEach(Object.entries(before), ([name, all]) => store(name, all))

/** Returns as soon as the cascade has deleted more than its mutation can. */
export const begin = Effect.gen(function* () {
  const { documents } = yield* Client
  yield* call(DeleteProject, "deleted")
  yield* Effect.repeat(documents.count("tasks"), { until: (count) => count < tasks.length - 600 })
})

/** A query sees the final result, however far the cascade has come. */
export const check = Effect.gen(function* () {
  same("the projects in a query", yield* call(ReadProjects, undefined), after)
})

export const checkFinished = Effect.forEach(Object.entries(after), ([name, all]) =>
  becomes(`the stored ${name}`, storedIn(name), all)
)
