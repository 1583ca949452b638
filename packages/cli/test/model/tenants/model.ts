/**
 * What writes, imports and restores mean for the teams of `program.ts`. The model has no triggers: `withDerived`
 * recomputes what they maintain from the documents.
 */
import { Array as Arr } from "effect"

export const teamNames = ["teams", "channels", "members", "projects", "tasks", "totals"] as const
/** Each new signup gets a bonus, and counts in the one tally. A delete takes back neither, and a restore repeats neither. */
export const signupNames = ["signups", "bonuses", "tallies"] as const
export const names = [...teamNames, ...signupNames] as const
export type Name = (typeof names)[number]

/** An id names its team and its collection, as in `a-tasks-1`. A team's own id has the same form. */
export interface Doc {
  readonly _id: string
  readonly team: string
  readonly project?: string
  readonly parent?: string | null
  readonly assignee?: string | null
  readonly points?: number
  readonly signup?: string
}

export interface State {
  readonly documents: ReadonlyArray<Doc>
  /** The payload of each schedule, by its owner. */
  readonly schedules: Readonly<Record<string, number>>
}

export type Reason = "dangling" | "duplicate" | "lossy" | "noMatch" | "occupied" | "triggers"

/** With any of `reasons`, the command must fail and change nothing. With an excuse, it may. */
export interface Verdict {
  readonly state: State
  readonly reasons: ReadonlyArray<Reason>
  readonly excuses?: ReadonlyArray<Reason>
}

export const idOf = (team: string, name: Name, at: number | string = 0) =>
  `${team[0]}-${name}-${at}`
export const nameOf = ({ _id }: Pick<Doc, "_id">) => _id.split("-")[1] as Name
export const tallyId = idOf("z", "tallies")
export const find = (all: ReadonlyArray<Doc>, id: unknown) => all.find(({ _id }) => _id === id)

/** The fields whose references cascade. `assignee` is cleared. */
const cascading: Record<Name, ReadonlyArray<"team" | "project" | "parent">> = {
  teams: [],
  channels: ["team"],
  members: ["team"],
  projects: ["team"],
  tasks: ["project", "parent"],
  totals: [],
  signups: ["team"],
  bonuses: [],
  tallies: []
}

const isOrphan = (all: ReadonlyArray<Doc>, document: Doc) =>
  cascading[nameOf(document)].some((path) => document[path] && !find(all, document[path]))

const cleared = (all: ReadonlyArray<Doc>, document: Doc): Doc =>
  document.assignee && !find(all, document.assignee) ? { ...document, assignee: null } : document

/** The state once all cascades have ended, and the schedules of deleted owners are gone. */
export const settled = ({ documents, schedules }: State): State => {
  const kept = documents.filter((each) => !isOrphan(documents, each))
  if (kept.length < documents.length) return settled({ documents: kept, schedules })
  return {
    documents: kept.map((each) => cleared(kept, each)),
    schedules: Object.fromEntries(Object.entries(schedules).filter(([id]) => find(kept, id)))
  }
}

export const without = (state: State, isGone: (document: Doc) => unknown): State =>
  settled({ ...state, documents: state.documents.filter((each) => !isGone(each)) })

export const merged = (all: ReadonlyArray<Doc>, written: ReadonlyArray<Doc>) => [
  ...all.filter(({ _id }) => !find(written, _id)),
  ...written
]

const hasDangling = (all: ReadonlyArray<Doc>) =>
  all.some((each) => isOrphan(all, each) || cleared(all, each) !== each)

const inCollection = (all: ReadonlyArray<Doc>, name: Name) =>
  all.filter((each) => nameOf(each) === name)

/** A task with the fields that triggers maintain. */
export const recounted = (all: ReadonlyArray<Doc>, task: Doc) => ({
  ...task,
  subtasks: all.filter(({ parent }) => parent === task._id).length,
  isUnassigned: task.assignee === null
})

/** All documents as the cloud must have them, apart from the ids of channels and bonuses, and totals of zero. */
export const withDerived = (all: ReadonlyArray<Doc>): Array<Doc> => [
  ...all.map((each) => {
    if (nameOf(each) === "channels") return { ...each, _id: idOf(each.team, "channels") }
    if (nameOf(each) === "bonuses") return { ...each, _id: `${each.signup}-bonus` }
    return nameOf(each) === "tasks" ? recounted(all, each) : each
  }),
  ...Object.entries(Arr.groupBy(inCollection(all, "tasks"), ({ team }) => team)).map(
    ([team, tasks]) => ({
      _id: idOf(team, "totals"),
      team,
      points: tasks.reduce((sum, { points }) => sum + points!, 0)
    })
  )
]

const reasonsOf = (facts: Partial<Record<Reason, unknown>>) =>
  Object.keys(facts).filter((reason) => facts[reason as Reason]) as Array<Reason>

export const load = (state: State, rows: ReadonlyArray<Doc>, onConflict: string): Verdict => {
  const fresh = rows.filter(({ _id }) => !find(state.documents, _id))
  const documents = merged(state.documents, onConflict === "keep" ? fresh : rows)
  const duplicate = onConflict === "fail" && fresh.length < rows.length
  return {
    state: { ...state, documents },
    reasons: reasonsOf({ dangling: hasDangling(documents), duplicate })
  }
}

export interface Restore {
  readonly mode:
    | "fail"
    | "keep"
    | "replace"
    | "drop"
    | "keep and drop"
    | "field"
    | "unchecked"
    | "as"
  /** Empty for `--all`. */
  readonly collections: ReadonlyArray<Name>
  readonly filter?: Partial<Doc>
}

const tallyOf = (all: ReadonlyArray<Doc>) => find(all, tallyId)?.points

/** `serial` numbers the channels that triggers add. */
export const restore = (state: State, backup: State, how: Restore, serial: number): Verdict => {
  const { collections, filter, mode } = how
  const isSelected = (document: Doc) =>
    (collections.length === 0 || collections.includes(nameOf(document))) &&
    Object.entries(filter ?? {}).every(([path, value]) => document[path as "_id"] === value)
  const matches = backup.documents.filter(isSelected)
  if (mode === "as") return { state, reasons: [] }
  if (mode === "field") {
    const documents = state.documents.map((each) => {
      const old = find(matches, each._id)
      return old ? { ...each, points: old.points! } : each
    })
    return { state: { ...state, documents }, reasons: reasonsOf({ noMatch: !matches.length }) }
  }
  const [keeps, drops] = [mode.includes("keep"), /drop|unchecked/.test(mode)]
  const { below, part } = filter
    ? partOf(state.documents, backup.documents, matches)
    : { below: [], part: matches }
  // The tally is left to its trigger if that would count a signup which stays deleted.
  const leavesTally =
    mode !== "unchecked" &&
    inCollection(backup.documents, "signups").some(
      ({ _id }) => !find(state.documents, _id) && !find(part, _id)
    )
  const written = part.filter(
    ({ _id }) => !(keeps || (leavesTally && _id === tallyId)) || !find(state.documents, _id)
  )
  const isNewer = (each: Doc) => drops && isSelected(each) && !find(backup.documents, each._id)
  // A team comes back with its channel. If the restore leaves that out, the trigger adds another.
  const added = inCollection(written, "teams")
    .filter(({ _id }) => !find(state.documents, _id))
    .filter(({ team }) => !inCollection(written, "channels").some((each) => each.team === team))
    .map(({ team }) => ({ _id: idOf(team, "channels", serial), team }))
  const documents = merged(state.documents, [...written, ...added]).filter((each) => !isNewer(each))
  const owned = Object.entries(backup.schedules).filter(([id]) =>
    id in state.schedules ? !keeps && find(part, id) : find([...part, ...below], id)
  )
  const after = settled({
    documents: filter ? documents.map((each) => cleared(documents, each)) : documents,
    schedules: { ...state.schedules, ...Object.fromEntries(owned) }
  })
  const channels = inCollection(after.documents, "channels")
  const staying = inCollection(after.documents, "signups").filter(
    ({ _id }) => !find(backup.documents, _id)
  )
  const bonusesOf = (all: ReadonlyArray<Doc>) => all.filter(({ signup }) => find(staying, signup))
  const losesCount =
    bonusesOf(after.documents).length < bonusesOf(state.documents).length ||
    (staying.length > 0 && tallyOf(after.documents) !== tallyOf(state.documents))
  const differ = (name: Name) =>
    listOf(filter ? after.documents : documents, name) !== listOf(backup.documents, name)
  // Any newer channel may be that of a newer team.
  const losesChannel = differ("teams") && inCollection(state.documents, "channels").some(isNewer)
  return {
    state: after,
    reasons: reasonsOf({
      dangling: !filter && hasDangling(documents),
      duplicate: new Set(channels.map(({ team }) => team)).size < channels.length,
      lossy: documents.some(
        ({ _id }) => find(backup.documents, _id) && !find(after.documents, _id)
      ),
      occupied: mode === "fail" && state.documents.some(isSelected),
      triggers:
        losesCount ||
        (mode === "drop" && !filter && collections.some((each) => /teams|tasks|signups/.test(each)))
    }),
    excuses: reasonsOf({
      noMatch: matches.length === 0,
      occupied: mode === "fail" && (collections.length === 0 || collections.includes("totals")),
      // What triggers derive from a later change may contradict the backup.
      triggers: differ("tasks") || differ("signups") || losesChannel
    })
  }
}

const listOf = (all: ReadonlyArray<Doc>, name: Name) =>
  JSON.stringify(inCollection(all, name).toSorted(byId))

export const byId = (a: Doc, b: Doc) => (a._id < b._id ? -1 : 1)

/** The matches of a filter, with what was deleted below them, and without what would be an orphan. `below` stays. */
const partOf = (stored: ReadonlyArray<Doc>, backup: ReadonlyArray<Doc>, matches: Array<Doc>) => {
  const reached = [...matches]
  const isBelow = (old: Doc) =>
    cascading[nameOf(old)].some((path) =>
      [old, find(stored, old._id) ?? old].every((each) => find(reached, each[path]))
    )
  for (let next; (next = backup.find((each) => !reached.includes(each) && isBelow(each)));)
    reached.push(next)
  let part = reached.filter((each) => matches.includes(each) || !find(stored, each._id))
  for (let size = Infinity; part.length < size;) {
    const all = [...stored, ...part]
    size = part.length
    part = part.filter((each) => !isOrphan(all, each))
  }
  const below = reached.filter((each) => !matches.includes(each) && find(stored, each._id))
  return { below, part }
}
