/** The documents that 0.4.0 has written, in the order of their ids. */

/** Both histories contain `shared`. Each then adds its own two orders. */
export const orders = {
  shared: { _id: "1", cents: 100 },
  first: [
    { _id: "2", cents: 210 },
    { _id: "3", cents: 310 }
  ],
  second: [
    { _id: "2", cents: 220 },
    { _id: "4", cents: 420 }
  ],
  later: { _id: "5", cents: 500 }
} as const

/** `archived` is deleted within the log archive, and `killed` at the kill. */
export const projectIds = ["archived", "kept", "killed"]

const tasks = projectIds.flatMap((projectId) =>
  [1, 2, 3].map((number) => ({ _id: `${projectId}-${number}`, projectId }))
)

/** The collections when only these projects remain, and all cascades have finished. */
export const withProjects = (ids: ReadonlyArray<string>) => ({
  projects: ids.map((_id) => ({ _id })),
  tasks: tasks.filter(({ projectId }) => ids.includes(projectId)),
  entries: tasks.map(({ _id, projectId }) => ({
    _id,
    taskId: ids.includes(projectId) ? _id : null
  }))
})

export const member = (_id: string) => ({
  _id,
  team: "red",
  email: `${_id}@example.com`,
  expiresAt: new Date("9000-01-01T00:00:00Z")
})

export const oldMember = (id: string) => {
  const { email, expiresAt, ...rest } = member(id)
  return { ...rest, mail: email, until: expiresAt }
}
