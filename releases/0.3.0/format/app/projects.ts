/** Deleting a project deletes its tasks and their comments, and clears the task of time entries. */
import { Collection, db, Mutation, Query } from "distri"
import { Effect, Schema } from "effect"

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

export class DeleteProject extends Mutation.make("DeleteProject", { payload: Schema.String }) {}

export const deleteProject = DeleteProject.toLayer(function* (id) {
  yield* db(Projects).delete(id)
})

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
