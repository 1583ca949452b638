/** Runs a scripted demo: types commands into the terminals of two peers, and checks each response. */
import { failCommand } from "distri/cli/Program"
import * as Effect from "effect/Effect"
import { type Cloud, type Machine, start } from "./Cloud.ts"
import { fingerprint } from "./Commands.ts"

type Show = (line: string) => Effect.Effect<void>
type Cast = Record<"owner" | "viewer", readonly [name: string, Machine]>

/** Returns how the photograph was transferred: "direct" or "relayed". */
export const story = Effect.fnUntraced(function* (
  cloud: Cloud,
  { owner, viewer }: Cast,
  show: Show
) {
  const [ana, ben] = yield* Effect.all(
    [terminal(cloud, ...owner, show), terminal(cloud, ...viewer, show)],
    { concurrency: 2 }
  )
  const same = fingerprint(cloud.photo)
  const view = `view ${ana.name} lake.jpg`

  yield* ana.types("share lake.jpg", same)
  yield* ben.types(view, "no such grant")
  yield* ben.types(`ask ${ana.name} lake.jpg 10 for my mother`, "asked")
  yield* ana.awaitNotice("10 views")
  yield* ana.types(`grant ${ben.name} lake.jpg 3`, "granted")
  yield* ben.awaitNotice("0 of 3")
  const first = yield* ben.types(view, same)
  yield* ben.types(`say ${ana.name} Thank you!`, "delivered")
  yield* ana.awaitNotice("Thank you")

  yield* Effect.andThen(
    ana.stop,
    show(`\n${ana.name} goes offline. The cloud keeps counting views.`)
  )
  yield* ben.types(view, `${same}, local, 1 left`)
  yield* ben.types(view, `${same}, local, 0 left`)
  yield* ben.types(view, "all views of this grant are used")

  yield* show(`\n${ana.name} is back.`)
  const back = yield* terminal(cloud, ...owner, show)
  yield* back.awaitNotice("exhausted")
  yield* back.types(`grant ${ben.name} lake.jpg 5`, "granted")
  yield* ben.types(view, same)
  yield* back.types(`revoke ${ben.name} lake.jpg`, "revoked")
  yield* ben.awaitNotice("revoked")
  yield* ben.types(view, "this grant is revoked")
  return first.split(", ")[1]
}, Effect.scoped)

const terminal = Effect.fnUntraced(function* (
  { folder, invite }: Cloud,
  name: string,
  machine: Machine,
  show: Show
) {
  const args = ["main.ts", "peer", name, "--invite", yield* invite(name)]
  const { awaitLine, stop, type } = yield* start(machine, args, { cwd: folder, env: {} })
  yield* awaitLine(/is online/)
  return {
    name,
    stop,
    awaitNotice: (notice: string) =>
      Effect.flatMap(awaitLine(new RegExp(`^\\* .*${notice}`)), (line) => show(`${name}  ${line}`)),
    types: Effect.fnUntraced(function* (command: string, expected: string) {
      yield* Effect.andThen(show(`${name}> ${command}`), type(command))
      const answer = yield* awaitLine(/^[^*]/)
      yield* show(`     ${answer}`)
      return answer.includes(expected)
        ? answer
        : yield* failCommand(`"${command}" should print "${expected}", but printed "${answer}"`)
    })
  }
})
