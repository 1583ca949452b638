/** The code of docs/guides/references.md. */
import { Collection, db, DocumentNotFound, Mutation } from "distri"
import { App } from "distri/app"
import { Effect, Schema } from "effect"

export class People extends Collection.make("people", {
  document: Schema.Struct({ _id: Schema.String, name: Schema.String }),
  open: true
}) {}

export class Projects extends Collection.make("projects", {
  document: Schema.Struct({ _id: Schema.String, ownerId: Schema.String }),
  references: { ownerId: { to: People, onDelete: "refuse" } },
  open: true
}) {}

export class Tasks extends Collection.make("tasks", {
  document: Schema.Struct({
    _id: Schema.String,
    projectId: Schema.String,
    parentId: Schema.NullOr(Schema.String),
    assigneeId: Schema.NullOr(Schema.String)
  }),
  references: {
    projectId: { to: Projects, onDelete: "cascade" },
    parentId: { to: "tasks", onDelete: "cascade" },
    assigneeId: { to: People, onDelete: "clear" }
  },
  open: true
}) {}

export class DeleteProject extends Mutation.make("DeleteProject", {
  payload: Schema.String,
  error: DocumentNotFound
}) {}

const deleteProject = DeleteProject.toLayer((id) => db(Projects).delete(id))

class StillAnOwner extends Schema.TaggedError<StillAnOwner>()("StillAnOwner", {}) {}

export class DeletePerson extends Mutation.make("DeletePerson", {
  payload: Schema.String,
  error: Schema.Union([StillAnOwner, DocumentNotFound])
}) {}

const deletePerson = DeletePerson.toLayer(function* (id) {
  yield* db(People)
    .delete(id)
    .pipe(Effect.catchTag("ConditionFailed", () => new StillAnOwner()))
})

export const app = App.make({
  name: "projects",
  api: [DeleteProject, DeletePerson],
  collections: [People, Projects, Tasks],
  handlers: [deleteProject, deletePerson]
})
