/** `distri compat`: checks whether the next release of a program fits the clients and the stored work of the last. */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import { formatWork } from "./compat/formatWork.ts"
import { importRelease } from "./compat/importRelease.ts"
import { releaseOf } from "./compat/release.ts"
import { compareServices, formatServices } from "./compat/services.ts"
import { compareWork, isBreaking } from "./compat/work.ts"
import { describe, report } from "./terminal/Output.ts"
import { failCommand } from "./terminal/Program.ts"

const moduleArgument = (name: string, description: string) =>
  Argument.File(name, { mustExist: true }).pipe(Argument.withDescription(description))

export const compat = Command.make(
  "compat",
  {
    oldFile: moduleArgument(
      "OLD",
      "The module (.ts or .js) that exports the deployed App, or its services, workflows, entities, queues and topics. The module is executed"
    ),
    newFile: moduleArgument("NEW", "The same module in the next release")
  },
  Effect.fnUntraced(function* ({ newFile, oldFile }) {
    const oldRelease = yield* loadRelease(oldFile)
    const newRelease = yield* loadRelease(newFile)
    const calls = compareServices(oldRelease.services, newRelease.services)
    const work = compareWork(oldRelease.work, newRelease.work)
    const definitions = [...oldRelease.work, ...newRelease.work]
    const lines = [
      ...(calls.services.length > 0 ? formatServices(calls) : []),
      ...(definitions.length > 0 ? formatWork(definitions, work) : [])
    ]
    const problems = [...problemsOfCalls(calls), ...problemsOfWork(work)]
    if (problems.length === 0) lines.push(orderOfDeploy(calls))
    yield* report({ ...calls, ...work }, lines.join("\n"))
    if (problems.length > 0) return yield* failCommand(problems.join(". Also, "))
    // Exits once stdout is flushed: a timer or socket of the imported modules would keep the process alive.
    process.stdout.write("", () => process.exit(0))
  })
).pipe(
  describe(
    "Compares the services, workflows, entities, queues and topics of two releases. Run it before a deploy. Exit status 0: the new nodes are compatible with old clients, and can read all stored work",
    "distri compat ../deployed/app.ts app.ts",
    "distri compat ../deployed/services.ts services.ts"
  )
)

const loadRelease = Effect.fnUntraced(function* (file: string) {
  const moduleExports = yield* Effect.tryPromise(() => importRelease(file)).pipe(
    Effect.catch(({ cause }) => failCommand(`${file} cannot be imported: ${cause}`))
  )
  const release = releaseOf(moduleExports)
  if (release.services.size + release.work.length === 0)
    return yield* failCommand(
      `${file} exports no service, and no group of services, workflow, entity, queue or topic; for a PersistedQueue, export its { name, schema }`
    )
  return release
})

const orderOfDeploy = ({ newClients, services }: ReturnType<typeof compareServices>) => {
  if (services.length === 0) return "Deploy the nodes."
  return newClients.compatible ? "Deploy in any order." : "Deploy the nodes first."
}

const problemsOfCalls = ({ newClients, oldClients }: ReturnType<typeof compareServices>) => {
  if (oldClients.compatible) return []
  return newClients.compatible
    ? ["calls from old clients can fail; deploy all clients first"]
    : [
        "calls can fail in either order; make new fields optional and keep old ones, or offer the changed service under a new name beside the old one"
      ]
}

const problemsOfWork = ({ oldWork }: ReturnType<typeof compareWork>) => {
  const first = oldWork.differences.find(isBreaking)
  if (first === undefined) return []
  const { advice, kind, name, path } = first
  const place = `${kind} ${name} ${path}`.trim()
  return [
    `work stored by the old release is incompatible with the new release, first at ${place}. ${advice}`
  ]
}
