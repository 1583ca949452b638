/** Generates the steps of a seed. Each is valid in any state, so a history can be shrunk by leaving steps out. */
import { Random } from "../../../../simulation/src/random/Random.ts"
import type { Settings } from "../cloud.ts"
import {
  byId,
  type Doc,
  idOf,
  type Name,
  names,
  type Restore,
  signupNames,
  teamNames
} from "./model.ts"

/** `put` first adds the team and the project if they are missing, and leaves out other missing targets. */
export type Write =
  | { readonly put: Doc }
  | { readonly delete: string }
  | { readonly schedule: string; readonly payload: number | null }

export type Step =
  | { kind: "mutation"; writes: ReadonlyArray<Write>; cascadedMax: number }
  | { kind: "db delete"; id: string }
  | { kind: "import"; rows: ReadonlyArray<Doc>; onConflict: string }
  | ({ kind: "restore" } & Restore)
  | { kind: "backup" | "restart" }

export interface History extends Settings {
  readonly steps: ReadonlyArray<Step>
}

export const generate = (seed: number): History => {
  const random = new Random(seed, "tenants")
  const pickTeam = () => idOf(random.chance(0.7) ? "a" : "b", "teams")
  const pickId = (team: string, name: Name) =>
    idOf(team, name, name === "teams" ? 0 : random.below(name === "tasks" ? 6 : 3))
  const anyId = (...among: Array<Name>) => pickId(pickTeam(), random.pick(among))
  const task = (team = pickTeam(), at = random.below(6)): Doc => ({
    _id: idOf(team, "tasks", at),
    team,
    project: pickId(team, "projects"),
    parent: at > 0 && random.chance(0.6) ? idOf(team, "tasks", random.below(at)) : null,
    assignee: random.chance(0.8) ? pickId(team, "members") : null,
    points: random.integer(1, 9)
  })
  const member = (team = pickTeam(), _id = pickId(team, "members")) => ({ put: { _id, team } })
  const schedule = (id = anyId("members", "members", "tasks")): Write => ({
    schedule: id,
    payload: random.chance(0.8) ? random.below(100) : null
  })
  const deleted = () => anyId("teams", "members", "projects", "tasks")
  const write = () =>
    random.pick<() => Write>([
      () => ({ put: task() }),
      () => ({ delete: deleted() }),
      () => ({ delete: deleted() }),
      () => member(),
      () => schedule()
    ])()
  // A document with triggers takes the room of 20 others, so 45 cuts a cascade in the middle.
  const pickRoom = () => random.pick([0, 45, 500])
  const mutation = (writes: Array<Write>): Step => ({
    kind: "mutation",
    writes,
    cascadedMax: pickRoom()
  })
  const restore = (): Restore => {
    const team = pickTeam()
    const some = () => random.sample(teamNames, random.integer(1, 3))
    const filtered = () => random.pick(["replace", "keep", "drop", "keep and drop"] as const)
    const whole = () => random.pick(["replace", "keep", "drop", "fail"] as const)
    return random.pick<() => Restore>([
      () => ({ mode: whole(), collections: [] }),
      () => ({ mode: whole(), collections: some() }),
      () => ({ mode: "drop", collections: ["members"] }),
      () => ({ mode: filtered(), collections: [], filter: { team } }),
      () => ({ mode: filtered(), collections: some(), filter: {} }),
      () => ({ mode: filtered(), collections: ["teams"], filter: { _id: team } }),
      () => ({ mode: filtered(), collections: ["tasks"], filter: { _id: pickId(team, "tasks") } }),
      () =>
        random.pick<Restore>([
          { mode: "field", collections: ["tasks"], filter: { team } },
          { mode: "unchecked", collections: names },
          { mode: "as", collections: ["members"] }
        ])
    ])()
  }
  const load = (team = pickTeam()): Step => ({
    kind: "import",
    rows: random
      .sample([0, 1, 2, 3, 4, 5], random.integer(1, 3))
      .map((at) => task(team, at))
      .toSorted(byId),
    onConflict: random.pick(["fail", "keep", "replace", "update"])
  })
  const hasSignups = seed % 4 === 3
  const signup = (team = pickTeam()): Write => ({ put: { _id: pickId(team, "signups"), team } })
  const ofSignups = (): Step => {
    if (random.chance(0.5))
      return mutation([random.chance(0.4) ? signup() : { delete: anyId("signups") }])
    return {
      kind: "restore",
      mode: random.pick(["replace", "keep", "drop", "drop"]),
      collections: random.sample(signupNames, random.integer(1, 2)),
      ...random.pick([{}, { filter: {} }, { filter: { team: pickTeam() } }])
    }
  }
  const step = (): Step => {
    if (hasSignups && random.chance(0.6)) return ofSignups()
    const roll = random.next()
    if (roll < 0.35) return mutation(Array.from({ length: random.integer(1, 3) }, write))
    if (roll < 0.42) return { kind: "db delete", id: deleted() }
    if (roll < 0.55) return load()
    if (roll < 0.93) return { kind: "restore", ...restore() }
    return { kind: roll < 0.98 ? "backup" : "restart" }
  }
  const fill = (team: string, tasks: number) => {
    const members = [0, 1, 2].map((at) => idOf(team, "members", at))
    return mutation([
      ...members.flatMap((id) => [member(team, id), schedule(id)]),
      ...Array.from({ length: tasks }, (_, at) => ({ put: task(team, at) })),
      schedule(pickId(team, "tasks")),
      ...(hasSignups ? [signup(team), signup(team)] : [])
    ])
  }
  return {
    seed,
    nodes: random.chance(0.1) ? 3 : 1,
    turnMs: random.pick([0.2, 2, 0.5]),
    cascadedMax: pickRoom(),
    migrateAfter: false,
    steps: [
      fill(idOf("a", "teams"), 5),
      fill(idOf("b", "teams"), 2),
      { kind: "backup" },
      ...Array.from({ length: 14 }, step)
    ]
  }
}
