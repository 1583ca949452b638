/**
 * A half-finished cascade. Deleting a project deletes its tasks and their comments, and clears the task of time
 * entries. The larger of two projects was deleted just before the kill.
 */
import { Collection, db, Query } from "distri"
import { Array, Effect, Schema } from "effect"
import { becomes, same } from "../shared/assertions.ts"
import { call } from "../shared/cloud.ts"
import { storedIn } from "../shared/documents.ts"

export class Projects extends Collection.make("projects", {
  document: Schema.Struct({ _id: Schema.String }),
  open: true
}) {}

export class Tasks extends Collection.make("tasks", {
  document: Schema.Struct({ _id: Schema.String, projectId: Schema.String }),
  references: { projectId: { to: Projects, onDelete: "cascade" } },
  open: true
}) {}

export class Comments extends Collection.make("comments", {
  document: Schema.Struct({ _id: Schema.String, taskId: Schema.String }),
  references: { taskId: { to: Tasks, onDelete: "cascade" } },
  open: true
}) {}

export class Entries extends Collection.make("entries", {
  document: Schema.Struct({ _id: Schema.String, taskId: Schema.NullOr(Schema.String) }),
  references: { taskId: { to: Tasks, onDelete: "clear" } },
  open: true
}) {}

export class ReadProjects extends Query.make("ReadProjects", {
  success: Schema.Struct({
    projects: Schema.Array(Projects.document),
    tasks: Schema.Array(Tasks.document),
    comments: Schema.Array(Comments.document),
    entries: Schema.Array(Entries.document)
  })
}) {}

const byId = { sort: [["_id", 1]] } as const

export const readProjects = ReadProjects.toLayer(() =>
  Effect.all({
    projects: db(Projects).find(byId),
    tasks: db(Tasks).find(byId),
    comments: db(Comments).find(byId),
    entries: db(Entries).find(byId)
  })
)

const tasks = Array.makeBy(2000, (index) => ({
  _id: String(index).padStart(4, "0"),
  projectId: index % 100 === 0 ? "kept" : "deleted"
}))
const onEvery = (step: number) =>
  tasks.filter((_, index) => index % step === 0).map(({ _id }) => ({ _id, taskId: _id }))

const keptTasks = tasks.filter(({ projectId }) => projectId === "kept")
const isKept = ({ taskId }: { readonly taskId: string }) =>
  keptTasks.some(({ _id }) => _id === taskId)

const after = {
  projects: [{ _id: "kept" }],
  tasks: keptTasks,
  comments: onEvery(4).filter(isKept),
  entries: onEvery(25).map((entry) => (isKept(entry) ? entry : { ...entry, taskId: null }))
}

/** A query sees the final result, however far the cascade has come. */
export const check = Effect.gen(function* () {
  same("the projects in a query", yield* call(ReadProjects, undefined), after)
})

export const checkFinished = Effect.forEach(Object.entries(after), ([name, all]) =>
  becomes(`the stored ${name}`, storedIn(name), all)
)
